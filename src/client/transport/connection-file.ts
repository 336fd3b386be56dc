/**
 * Reads and formats a connection file: a cluster's endpoints, its CA and a token, as written by `muster init` and `muster token add --out`.
 *
 * The format is JSON, so that any language can read it. Error messages never quote the file, since it holds a secret.
 */
import { TOKEN_PATTERN } from '../../api.ts'
import { readTextFile } from '../../platform/text-file.ts'

export interface ConnectionFile {
  readonly endpoints: readonly string[]
  /** PEM. If omitted, the system's CAs are used. */
  readonly ca?: string | undefined
  /** If omitted, the client connects without a login. */
  readonly token?: string | undefined
}

export function formatConnectionFile({ endpoints, ca, token }: ConnectionFile): string {
  return `${JSON.stringify({ endpoints, ca, token }, undefined, 2)}\n`
}

/** @throws RangeError */
export function readConnectionFile(file: string): ConnectionFile {
  let text: string
  try {
    text = readTextFile(file)
  } catch (error) {
    throw new RangeError(`cannot read ${file}: ${(error as Error).message}`, { cause: error })
  }
  return parseConnectionFile(file, text)
}

/** Unknown fields are ignored, so that a later release can add some. @throws RangeError */
export function parseConnectionFile(file: string, text: string): ConnectionFile {
  const invalidFileError = (what: string): RangeError => new RangeError(`${file} is not a connection file: ${what}`)
  let fields: Partial<Record<keyof ConnectionFile, unknown>> | null
  try {
    fields = JSON.parse(text)
  } catch {
    throw invalidFileError('it is not JSON; muster token add --out writes one')
  }
  const { endpoints, ca, token } = fields ?? {}
  if (!Array.isArray(endpoints) || endpoints.length === 0 || endpoints.some((url) => typeof url !== 'string'))
    throw invalidFileError('"endpoints" must be a list of URLs')
  if (ca !== undefined && (typeof ca !== 'string' || !ca.includes('-----END CERTIFICATE-----')))
    throw invalidFileError('"ca" must be the text of a PEM certificate')
  if (token !== undefined && (typeof token !== 'string' || !TOKEN_PATTERN.test(token)))
    throw invalidFileError('"token" must be muster_ and 48 hex digits')
  return { endpoints, ca, token }
}

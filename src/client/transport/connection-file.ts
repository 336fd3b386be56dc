/**
 * A connection file: the endpoints of a cluster, its CA and a token, as `muster init` and `muster token add --out` write them.
 *
 * Owns: the format, which is JSON so that a program in any language can read it. No message quotes the file, since it holds a secret.
 */
import { TOKEN_PATTERN } from '../../api.ts'
import { readTextFile } from '../../platform/text-file.ts'

export interface Connection {
  readonly endpoints: readonly string[]
  /** PEM. Missing: the CAs of the system. */
  readonly ca?: string | undefined
  /** Missing: a guest. */
  readonly token?: string | undefined
}

export function connectionText({ endpoints, ca, token }: Connection): string {
  return `${JSON.stringify({ endpoints, ca, token }, undefined, 2)}\n`
}

/** Unknown fields are passed over, so that a later release may add some. @throws RangeError */
export function readConnection(file: string): Connection {
  const wrong = (what: string): RangeError => new RangeError(`${file} is not a connection file: ${what}`)
  let fields: Partial<Record<keyof Connection, unknown>> | null
  try {
    fields = JSON.parse(readTextFile(file))
  } catch (error) {
    if (error instanceof SyntaxError) throw wrong('it is not JSON; muster token add --out writes one')
    throw new RangeError(`cannot read ${file}: ${(error as Error).message}`, { cause: error })
  }
  const { endpoints, ca, token } = fields ?? {}
  if (!Array.isArray(endpoints) || endpoints.length === 0 || endpoints.some((url) => typeof url !== 'string'))
    throw wrong('"endpoints" must be a list of URLs')
  if (ca !== undefined && (typeof ca !== 'string' || !ca.includes('-----END CERTIFICATE-----')))
    throw wrong('"ca" must be the text of a PEM certificate')
  if (token !== undefined && (typeof token !== 'string' || !TOKEN_PATTERN.test(token)))
    throw wrong('"token" must be muster_ and 48 hex digits')
  return { endpoints, ca, token }
}

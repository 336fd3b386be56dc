/**
 * Validates the TLS options that HTTP and gRPC checks share.
 */

import { X509Certificate } from 'node:crypto'
import { readTextFile } from '../../../platform/text-file.ts'
import { badCheckError } from './errors.ts'

/** A check whose target names no scheme uses TLS if it has one of these options. */
export interface TlsCheckOptions {
  /** The name that the certificate must have. It is also sent as `Host`. */
  readonly serverName?: string
  /** The CA that signed the certificate: a file, or the PEM text itself. */
  readonly ca?: string
  /** Accepts any certificate. */
  readonly skipVerify?: boolean
}

/** Validated TLS options. Options that were not given are omitted. */
export interface TlsTarget {
  readonly serverName?: string
  /** PEM. */
  readonly ca?: string
  readonly skipVerify?: true
}

export const TLS_OPTIONS: readonly (keyof TlsCheckOptions)[] = ['serverName', 'ca', 'skipVerify']

export const PEM_START = '-----BEGIN CERTIFICATE-----'

export function wantsTls({ serverName, ca, skipVerify }: TlsCheckOptions): boolean {
  return serverName !== undefined || ca !== undefined || skipVerify === true
}

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveTlsOptions({ serverName, ca, skipVerify = false }: TlsCheckOptions): TlsTarget {
  if (skipVerify && ca !== undefined)
    throw badCheckError('a check cannot both have a CA and skip verification: choose one')
  if (serverName !== undefined && !/^(?![\d.]+$)[\w.-]+$/.test(serverName)) {
    throw badCheckError('the server name of a check must be a host name, without a port')
  }
  return {
    ...(serverName === undefined ? {} : { serverName }),
    ...(ca === undefined ? {} : { ca: pemOf(ca) }),
    ...(skipVerify ? { skipVerify } : {}),
  }
}

function pemOf(ca: string): string {
  const isText = ca.includes('-----BEGIN')
  try {
    const text = (isText ? ca : readTextFile(ca)).replace(/\r\n?/g, '\n')
    // Validate the PEM. TLS would accept a file without a certificate, and then trust no server.
    new X509Certificate(text)
    return text
  } catch (error) {
    const isUnreadable = !String((error as NodeJS.ErrnoException).code).startsWith('ERR_OSSL')
    const why = isUnreadable ? (error as Error).message : `expected PEM, which has the line ${PEM_START}`
    throw badCheckError(`cannot read the CA of a check${isText ? '' : ` from "${ca}"`}: ${why}`)
  }
}

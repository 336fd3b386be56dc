/**
 * Validates the options of a gRPC check.
 */

import { type HostPort, parseAddress } from '../../../catalog/names.ts'
import { badCheckError } from './errors.ts'
import { type HttpCheckOptions, resolveHeaders } from './http-target.ts'
import { resolveTlsOptions, type TlsTarget } from './tls-options.ts'

/** A validated gRPC check. It uses TLS if it has one of the fields of `TlsTarget`. */
export interface GrpcTarget extends HostPort, TlsTarget {
  readonly kind: 'grpc'
  /** The name under which the server reports a status. Empty for the server as a whole. */
  readonly service: string
  /** The call's metadata. Names in lower case. */
  readonly headers: Readonly<Record<string, string>>
}

/** Servers may choose any name. This pattern keeps out a query or a login, because the name is published in the record. */
const SERVICE_NAME = /^[\w./-]{0,200}$/
/** HTTP/2 forbids these headers, or has another field for them. */
const HTTP1_HEADERS = ['connection', 'host', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']

/** Splits `HOST:PORT/SERVICE`, in which both parts are optional. The address is empty if it is the instance's own. */
export function splitGrpcTarget(grpc: string | boolean): { readonly address: string; readonly service: string } {
  const [address = '', ...service] = grpc === true || grpc === 'true' ? [] : String(grpc).split('/')
  return { address, service: service.join('/') }
}

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveGrpcTarget(
  grpc: string | boolean,
  options: HttpCheckOptions,
  instanceAddress: HostPort,
): GrpcTarget {
  const { address, service } = splitGrpcTarget(grpc)
  const server = address === '' ? instanceAddress : parseAddress(address.replace(/^:/, '127.0.0.1:'))
  if (server === undefined || address.includes('@') || !SERVICE_NAME.test(service)) {
    throw badCheckError(
      'the target of a gRPC check is not valid: expected HOST:PORT, /SERVICE or both, as in 10.0.0.7:9000/shop.Orders',
    )
  }
  const headers = resolveHeaders(options.headers)
  const forbidden = HTTP1_HEADERS.find((name) => headers.has(name))
  if (forbidden !== undefined) throw badCheckError(`a gRPC check cannot send the header "${forbidden}": leave it out`)
  return {
    kind: 'grpc',
    host: server.host,
    port: server.port,
    service,
    headers: Object.fromEntries(headers),
    ...resolveTlsOptions(options),
  }
}

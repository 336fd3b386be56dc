/**
 * A health probe that calls `grpc.health.v1.Health/Check`, the standard health protocol of gRPC.
 *
 * Each probe opens a new connection, as a new client would. The server's `grpc-message` is never reported, because it may echo the
 * request's metadata.
 */

import { once } from 'node:events'
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { formatAddress } from '../../../catalog/names.ts'
import { certificateAlertOf, isPlaintextServer } from '../../../client/transport/tls-failures.ts'
import { dnsCache } from '../../../platform/dns-cache.ts'
import { type Diagnosis, diagnosisOf, type PublicReason, publicReason } from '../../../platform/public-reason.ts'
import { failureOf, tlsOf } from './connection.ts'
import type { GrpcTarget } from './grpc-target.ts'
import type { CheckResult } from './result.ts'
import { wantsTls } from './tls-options.ts'

/** A real response has 7 bytes. The probe stops reading a longer one than this, and fails. */
const BODY_BYTES_MAX = 4096
/** Each message begins with a flag for compression and with its length. */
const PREFIX_BYTES = 5
/** The field numbers of `HealthCheckRequest.service` and `HealthCheckResponse.status`. */
const FIELD = { service: 1, status: 1 } as const

const ServingStatus = { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 } as const
const StatusCode = { OK: 0, NOT_FOUND: 5, PERMISSION_DENIED: 7, UNIMPLEMENTED: 12, UNAUTHENTICATED: 16 } as const

const UNKNOWN_SERVICE = publicReason`the server reports no health for this gRPC service: correct the name, or leave it out to check the whole server`
const INVALID_RESPONSE = publicReason`the answer is not a response of grpc.health.v1.Health: use the health service of your gRPC library`

interface Response {
  /** With the trailers. A call that fails at once has its `grpc-status` among the headers instead. */
  readonly headers: IncomingHttpHeaders
  /** Undefined if it exceeds the limit. */
  readonly body: Buffer | undefined
}

/** Makes one call. Never rejects. */
export async function checkGrpc(target: GrpcTarget, signal: AbortSignal): Promise<CheckResult> {
  let session: ClientHttp2Session | undefined
  let isConnected = false
  try {
    session = openSession(target)
    await once(session, 'connect', { signal })
    isConnected = true
    return resultOf(await call(session, target, signal))
  } catch (error) {
    const diagnosis = signal.aborted ? undefined : protocolFailureOf(error, isConnected, wantsTls(target))
    return { status: 'critical', ...(diagnosis ?? failureOf(error, signal.aborted)) }
  } finally {
    session?.destroy()
  }
}

function openSession(target: GrpcTarget): ClientHttp2Session {
  const options = { lookup: dnsCache.lookupInstance, settings: { enablePush: false } }
  const session = wantsTls(target)
    ? connect(`https://${formatAddress(target)}`, { ...options, ...tlsOf(target) })
    : connect(`http://${formatAddress(target)}`, options)
  // The error listener stays attached, because a destroyed session can still emit errors.
  return session.on('error', () => {})
}

async function call(session: ClientHttp2Session, target: GrpcTarget, signal: AbortSignal): Promise<Response> {
  const stream = session.request(
    {
      'user-agent': 'muster-check',
      ...target.headers,
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Check',
      ':authority': formatAddress({ host: target.serverName ?? target.host, port: target.port }),
      'content-type': 'application/grpc',
      te: 'trailers',
    },
    { signal },
  )
  const headers: IncomingHttpHeaders = {}
  const addHeaders = (more: IncomingHttpHeaders): void => void Object.assign(headers, more)
  stream.on('response', addHeaders).on('trailers', addHeaders).end(encodeRequest(target.service))
  let body = Buffer.alloc(0)
  for await (const chunk of stream) {
    if (body.length + chunk.length > BODY_BYTES_MAX) return { headers, body: undefined }
    body = Buffer.concat([body, chunk])
  }
  if (headers[':status'] === undefined) throw new Error('the connection closed without a response')
  return { headers, body }
}

function resultOf({ headers, body }: Response): CheckResult {
  if (!headers['content-type']?.startsWith('application/grpc')) {
    const status = Number(headers[':status'])
    return critical(publicReason`not a gRPC server (HTTP status ${status}): check its gRPC port, or use an HTTP check`)
  }
  const code = Number.parseInt(String(headers['grpc-status']), 10)
  if (body === undefined || Number.isNaN(code)) return critical(INVALID_RESPONSE)
  if (code !== StatusCode.OK) return critical(reasonOfCode(code))
  switch (decodeStatus(body)) {
    case ServingStatus.SERVING:
      return { status: 'passing', reason: publicReason`SERVING` }
    case ServingStatus.NOT_SERVING:
      return critical(publicReason`the server says NOT_SERVING: see its log for the cause`)
    case ServingStatus.UNKNOWN:
      return critical(publicReason`the server says UNKNOWN: let it set its status to SERVING once it is ready`)
    case ServingStatus.SERVICE_UNKNOWN:
      return critical(UNKNOWN_SERVICE)
    default:
      return critical(INVALID_RESPONSE)
  }
}

function reasonOfCode(code: number): PublicReason {
  switch (code) {
    case StatusCode.NOT_FOUND:
      return UNKNOWN_SERVICE
    case StatusCode.UNIMPLEMENTED:
      return publicReason`the server has no health service: register grpc.health.v1.Health in it, or use a TCP check`
    case StatusCode.PERMISSION_DENIED:
    case StatusCode.UNAUTHENTICATED:
      return publicReason`the server refuses the call (gRPC status ${code}): send a login with --check-header, or in the check's headers`
    default:
      return publicReason`gRPC status ${code}: see the server's log for the cause`
  }
}

/** Explains an error that comes from a server with another protocol. Undefined for any other error. */
function protocolFailureOf(error: unknown, isConnected: boolean, usesTls: boolean): Diagnosis | undefined {
  const { output } = diagnosisOf(error)
  if (isPlaintextServer(error))
    return { reason: publicReason`the server does not use TLS: remove the check's TLS options` }
  if (certificateAlertOf(error) !== undefined) {
    return { reason: publicReason`the server requires a client certificate: use a command or a TCP check` }
  }
  const refusesHttp2 = (error as NodeJS.ErrnoException).code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL'
  if (!isConnected && !refusesHttp2) return undefined
  const reason = publicReason`no gRPC answer: check the server's gRPC port, or use another kind of check`
  // A server with TLS just closes a connection in plaintext.
  return { reason: usesTls ? reason : publicReason`${reason}. If it uses TLS, give its CA with --check-ca`, output }
}

function critical(reason: PublicReason): CheckResult {
  return { status: 'critical', reason }
}

function encodeRequest(service: string): Buffer {
  const message = new BinaryWriter().tag(FIELD.service, WireType.LengthDelimited).string(service).finish()
  const prefix = Buffer.alloc(PREFIX_BYTES)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}

/** Returns undefined unless the body is exactly one valid message. A compressed one is not valid, since the request offers no encoding. */
function decodeStatus(body: Buffer): number | undefined {
  if (body.length < PREFIX_BYTES || body[0] !== 0 || body.readUInt32BE(1) !== body.length - PREFIX_BYTES) return
  const reader = new BinaryReader(body.subarray(PREFIX_BYTES))
  let status: number = ServingStatus.UNKNOWN
  try {
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag()
      if (field === FIELD.status && type === WireType.Varint) status = reader.int32()
      else reader.skip(type, field)
    }
    return status
  } catch {
    return undefined
  }
}

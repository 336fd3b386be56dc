/**
 * Distinguishes TLS from plain HTTP, and buffers a client's complete ClientHello (RFC 8446, 4 and 5.1) before the handshake starts.
 *
 * It does not parse the message. `secure-server.ts` enforces the timeout.
 */
import type { Socket } from 'node:net'

/** The record header: type, version and length. */
const RECORD_HEADER_BYTES = 5
/** Type of a record that carries handshake messages. */
const HANDSHAKE_RECORD_TYPE = 22
/** The message header: type and a three-byte length. */
const MESSAGE_HEADER_BYTES = 4
/** The most that is buffered. Clients send one or two kilobytes. A longer message is passed on incomplete. */
const MESSAGE_BYTES_MAX = 16 * 1024
/** Node.js gives a TLS socket 1 KiB to read into. Once a read fills that, it adds 16 KiB for as long as the connection lasts. */
const CHUNK_BYTES = 1000

/**
 * Calls `onDetected` with whether the first byte begins a TLS handshake. It is not called if the connection ends first. The socket must
 * have no other reader, and must not have been read from.
 */
export function detectTls(socket: Socket, onDetected: (isTls: boolean) => void): void {
  const read = (): void => {
    const bytes = socket.read() as Buffer | null
    if (bytes === null) return
    socket.off('readable', read)
    socket.unshift(bytes)
    onDetected(bytes[0] === HANDSHAKE_RECORD_TYPE)
  }
  socket.on('readable', read)
}

/**
 * Calls `onComplete` once the ClientHello is complete, or the bytes cannot be one. It is not called if the connection ends first. The
 * socket must have no other reader, and must not have been read from.
 *
 * @param onComplete Its `putBack` returns the bytes to the socket. Until then the socket's buffer is empty, so it emits `end` if the client
 * disconnects.
 */
export function waitForClientHello(socket: Socket, onComplete: (putBack: () => void) => void): void {
  let bytes: Buffer = Buffer.alloc(0)
  let isComplete = false
  const putBack = (): void => {
    socket.off('readable', read)
    for (let end = bytes.length; end > 0; end -= CHUNK_BYTES)
      socket.unshift(bytes.subarray(Math.max(0, end - CHUNK_BYTES), end))
  }
  const read = (): void => {
    const chunk = bytes.length < MESSAGE_BYTES_MAX ? (socket.read() as Buffer | null) : null
    if (chunk === null) return
    bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk])
    if (isComplete || (bytes.length < MESSAGE_BYTES_MAX && !isClientHelloComplete(bytes))) return
    isComplete = true
    onComplete(putBack)
  }
  socket.on('readable', read)
}

/**
 * Whether the bytes hold a complete message, in any number of records, or are not a handshake at all. It copies nothing, since it runs for
 * each chunk and must stay cheap if a client sends one-byte records one byte at a time.
 */
export function isClientHelloComplete(bytes: Buffer): boolean {
  /** The bytes of the message so far, and the length that its header declares. */
  let receivedBytes = 0
  let declaredBytes = 0
  let at = 0
  while (at < bytes.length) {
    if (bytes[at] !== HANDSHAKE_RECORD_TYPE) return true
    if (at + RECORD_HEADER_BYTES > bytes.length) return false
    const length = bytes.readUInt16BE(at + 3)
    // An empty handshake record is invalid.
    if (length === 0) return true
    const begin = at + RECORD_HEADER_BYTES
    at = begin + length
    if (at > bytes.length) return false
    const headerEnd = Math.min(at, begin + MESSAGE_HEADER_BYTES - receivedBytes)
    for (let next = begin; next < headerEnd; next += 1) {
      // Skip the first byte, which is the message type.
      if (receivedBytes + next - begin > 0) declaredBytes = declaredBytes * 256 + bytes.readUInt8(next)
    }
    receivedBytes += length
    if (receivedBytes >= MESSAGE_HEADER_BYTES && receivedBytes >= MESSAGE_HEADER_BYTES + declaredBytes) return true
  }
  return false
}

/**
 * Splits a byte stream into length-prefixed frames. `codec.ts` decodes their contents.
 *
 * The prefix is a little-endian u32 that counts the bytes after it. An empty frame is a keep-alive.
 */
import { PeerError } from './errors.ts'

/** Bytes before the content. */
export const FRAME_PREFIX_BYTES = 4

/** The empty keep-alive frame. The buffer is shared and must not be modified. */
export const KEEP_ALIVE_FRAME: Buffer = Buffer.alloc(FRAME_PREFIX_BYTES)

/**
 * Splits a stream of chunks into frames.
 *
 * A frame within one chunk is returned as a view of that chunk. A frame that spans several is copied once, into a buffer of exactly its
 * size. Neither buffer is reused, so the caller may keep the contents.
 */
export class FrameDecoder {
  readonly #frameBytesMax: number
  /** The partial length prefix, when a chunk ends inside it. */
  readonly #prefix = Buffer.alloc(FRAME_PREFIX_BYTES)
  #prefixBytes = 0
  /** The frame being assembled; undefined between frames. */
  #frame: Buffer | undefined
  #frameBytes = 0

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax
  }

  /**
   * Calls `onFrame` with each frame that `chunk` completes, in order, until `onFrame` returns false. Throws a PeerError
   * `MUSTER_PEER_BAD_FRAME` if a frame declares more than the limit. In both cases the decoder cannot be used again.
   */
  push(chunk: Buffer, onFrame: (content: Buffer) => boolean): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#frame !== undefined) {
        const taken = chunk.copy(this.#frame, this.#frameBytes, at)
        this.#frameBytes += taken
        at += taken
        if (this.#frameBytes < this.#frame.length) return
        const frame = this.#frame
        this.#frame = undefined
        if (!onFrame(frame)) return
        continue
      }
      let length: number
      if (this.#prefixBytes === 0 && chunk.length - at >= FRAME_PREFIX_BYTES) {
        length = chunk.readUInt32LE(at)
        at += FRAME_PREFIX_BYTES
      } else {
        const taken = chunk.copy(this.#prefix, this.#prefixBytes, at)
        this.#prefixBytes += taken
        at += taken
        if (this.#prefixBytes < FRAME_PREFIX_BYTES) return
        length = this.#prefix.readUInt32LE(0)
        this.#prefixBytes = 0
      }
      if (length > this.#frameBytesMax) {
        throw new PeerError(
          'MUSTER_PEER_BAD_FRAME',
          `cannot take a frame of ${length} bytes: want at most ${this.#frameBytesMax}`,
        )
      }
      if (chunk.length - at >= length) {
        const content = chunk.subarray(at, at + length)
        at += length
        if (!onFrame(content)) return
      } else {
        // Not pooled: memory pages are touched only when data arrive, so a large declared length alone costs nothing.
        this.#frame = Buffer.allocUnsafeSlow(length)
        this.#frameBytes = 0
      }
    }
  }
}

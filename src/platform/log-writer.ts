/**
 * Writes log lines to a file descriptor through a bounded buffer, without ever blocking the caller.
 *
 * pino's own destination does not wait for a write in flight when it is flushed. So it may lose the last lines of a process, which matter
 * most.
 */
import { write } from 'node:fs'

/** The most characters that are buffered for a slow reader. Further lines are dropped and counted, so that the store keeps running. */
const BUFFERED_CHARS_MAX = 1024 * 1024
/** The delay before retrying a write that failed with EAGAIN. */
const RETRY_MS = 20
/** How long a flush waits for a stalled reader. */
const FLUSH_MS_MAX = 500

export class LogWriter {
  readonly #descriptor: number
  #buffer = ''
  #writing = false
  #droppedLines = 0
  readonly #idleCallbacks: (() => void)[] = []

  constructor(descriptor: number) {
    this.#descriptor = descriptor
  }

  /** Queues a line, including its line feed. */
  write(line: string): void {
    if (this.#buffer.length + line.length > BUFFERED_CHARS_MAX) {
      this.#droppedLines += 1
      return
    }
    this.#buffer += line
    if (!this.#writing) this.#writeNext()
  }

  /** Resolves when everything is written, or with false after half a second. */
  flush(): Promise<boolean> {
    if (!this.#writing) return Promise.resolve(true)
    return new Promise((done) => {
      const timer = setTimeout(() => done(false), FLUSH_MS_MAX)
      this.#idleCallbacks.push(() => {
        clearTimeout(timer)
        done(true)
      })
    })
  }

  #writeNext(): void {
    this.#writing = this.#buffer !== ''
    if (!this.#writing) {
      for (const done of this.#idleCallbacks.splice(0)) done()
      return
    }
    const text =
      this.#droppedLines === 0
        ? this.#buffer
        : `${this.#buffer}${this.#droppedLines} log lines were lost: nobody read them\n`
    this.#buffer = ''
    this.#droppedLines = 0
    this.#send(Buffer.from(text))
  }

  #send(bytes: Buffer): void {
    write(this.#descriptor, bytes, (error, written) => {
      if (error?.code === 'EAGAIN') setTimeout(() => this.#send(bytes), RETRY_MS)
      // Any other error means that the log has no reader, so there is nowhere to report it.
      else if (error === null && written < bytes.length) this.#send(bytes.subarray(written))
      else this.#writeNext()
    })
  }
}

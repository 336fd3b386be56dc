/** A task queue with limited concurrency. It applies backpressure to its producer, and stops at the first failure. */
import PQueue from 'p-queue'

export class WorkerPool {
  readonly #queue: PQueue
  readonly #failure = new AbortController()

  constructor(concurrency: number) {
    this.#queue = new PQueue({ concurrency })
  }

  /** Resolves when the task has started. @throws the error of an earlier task. */
  async add(task: () => Promise<void>): Promise<void> {
    const failure = this.#failure
    void this.#queue.add(async () => {
      if (!failure.signal.aborted) await task().catch((error: unknown) => failure.abort(error))
    })
    if (this.#queue.size > 0) await this.#queue.onEmpty()
    this.throwIfFailed()
  }

  /** Waits until all tasks have finished. @throws the error of a failed task. */
  async drain(): Promise<void> {
    await this.waitUntilIdle()
    this.throwIfFailed()
  }

  /** Waits until all tasks have finished, ignoring failures. */
  waitUntilIdle(): Promise<void> {
    return this.#queue.onIdle()
  }

  /** @throws the error of a failed task. */
  throwIfFailed(): void {
    this.#failure.signal.throwIfAborted()
  }
}

/** A queue of tasks that holds back its producer, and stops at the first failure. */
import PQueue from 'p-queue'

export class WorkerPool {
  readonly #queue: PQueue
  readonly #failure = new AbortController()

  constructor(concurrency: number) {
    this.#queue = new PQueue({ concurrency })
  }

  /** Resolves when the task has started. @throws what an earlier task threw. */
  async add(task: () => Promise<void>): Promise<void> {
    const failure = this.#failure
    void this.#queue.add(() => failure.signal.aborted || task().catch((error: unknown) => failure.abort(error)))
    if (this.#queue.size > 0) await this.#queue.onEmpty()
    this.check()
  }

  /** Waits until nothing runs. @throws what a task threw. */
  async drain(): Promise<void> {
    await this.settle()
    this.check()
  }

  /** Waits until nothing runs, whatever came of it. */
  settle(): Promise<void> {
    return this.#queue.onIdle()
  }

  /** @throws what a task threw. */
  check(): void {
    this.#failure.signal.throwIfAborted()
  }
}

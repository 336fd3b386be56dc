/** The input and the messages of the watcher process, shared by rows/watch.ts and watch-worker.ts. */

export interface WatchSpec {
  /** The URL of the member that is watched and written to, without a path. */
  readonly url: string
  readonly watchers: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly valueBytes: number
}

/** The worker sends `ready` after the warm-up and waits for a message before it measures. It sends `done` at the end. */
export type WatchMessage =
  | { readonly kind: 'ready' }
  | {
      readonly kind: 'done'
      readonly events: number
      readonly writes: number
      readonly seconds: number
      readonly cpuMicros: number
      readonly errors: readonly string[]
    }

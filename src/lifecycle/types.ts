/**
 * The settings, inputs and outputs of the `Lifecycle` state machine. A program is "listed" while its address is in service discovery. All
 * times are in milliseconds.
 */

export interface LifecycleSettings {
  /** `always`: the program is listed only while its check passes. `for rollouts`: the check does not affect the listing. */
  readonly check: 'none' | 'for rollouts' | 'always'
  /** How long the check may take to pass after a reload. A new process may get longer: see `startLimitMs`. */
  readonly startTimeoutMs: number
  /** How long unlisting may take. After that the store counts as unreachable. */
  readonly unlistTimeoutMs: number
  /** How long clients take to notice that an address is gone. */
  readonly lingerMs: number
  readonly stopSignal: NodeJS.Signals
  /** The time from the stop signal to SIGKILL. May be infinite. */
  readonly killTimeoutMs: number
  /** How long to wait at shutdown for a program that we lack permission to signal. */
  readonly abandonTimeoutMs: number
}

/** The result of one check. */
export interface HealthResult {
  /** The status after applying `--rise` and `--fall`, the numbers of consecutive results that change it. */
  readonly status: 'passing' | 'warning' | 'critical'
  readonly output: string
  /** Whether this single check passed. */
  readonly isSuccess: boolean
}

/** The state of the program's current process. */
export interface ProgramVitals {
  /** The time since the process started. */
  readonly uptimeMs: number
  /** Describes the exit, if the process has exited. */
  readonly exit?: string | undefined
  /** `pending`: the check has not passed yet, and the start limit has not expired. */
  readonly check: 'none' | 'pending' | 'passing' | 'failing'
  /** This process has passed its check at least once. Always false without a check. */
  readonly hasPassed: boolean
  readonly output?: string | undefined
}

export interface StopRequest {
  /** Overrides `stopSignal`. */
  readonly signal?: NodeJS.Signals | undefined
  /** The terminal or systemd has signalled the program too. */
  readonly isAlreadySignalled?: boolean
}

export type LifecycleInput =
  /** A configuration is ready. Start the program with it, or restart it. */
  | { readonly kind: 'version' }
  /**
   * Start a trial of the newest configuration: the program must become healthy, and stay so for `settleMs`. With an infinite `settleMs`,
   * the trial ends only if it fails.
   */
  | { readonly kind: 'trial'; readonly settleMs: number }
  | { readonly kind: 'cancel trial' }
  | { readonly kind: 'checked'; readonly id: number; readonly health: HealthResult }
  /** All processes of the program have exited. `mayRecover`: another version can be expected, even without a trial. */
  | { readonly kind: 'exited'; readonly status: number; readonly mayRecover: boolean }
  /** The store has confirmed the `unlist` or `deregister` with this id. */
  | { readonly kind: 'unlisted'; readonly id: number }
  /** While `isHeld` is true, the program runs without being listed. */
  | { readonly kind: 'hold'; readonly isHeld: boolean }
  | ({ readonly kind: 'stop' } & StopRequest)
  /** The operator forces the stop: skip `lingerMs`, and send this signal even if one was sent before. */
  | { readonly kind: 'force'; readonly signal: NodeJS.Signals }
  /** The last signal could not be sent, for example to a program that runs under sudo. */
  | { readonly kind: 'signal refused' }
  | { readonly kind: 'tick' }

/** The state of the program to publish in service discovery. */
export type ListingState =
  | { readonly kind: 'list'; readonly warning?: string }
  | {
      readonly kind: 'unlist'
      readonly status: 'critical' | 'draining'
      readonly reason: string
      /** Set if a failing health check is the reason for unlisting. */
      readonly isByCheck?: true
      /** Set if the program is unlisted only because it has not passed its check since it was started. */
      readonly isStarting?: true
    }
  /** Remove the program permanently. `crash` has the reason if the program has failed. */
  | { readonly kind: 'deregister'; readonly crash: string | undefined }

export type LifecycleOutput =
  | { readonly kind: 'start' }
  /** `isOverdue`: the program is killed because `killTimeoutMs` has passed. */
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals; readonly isOverdue?: true }
  | (ListingState & { readonly id: number })
  /** Discard earlier results, and report each new result with this id. */
  | { readonly kind: 'start checks'; readonly id: number }
  | { readonly kind: 'check now' }
  | { readonly kind: 'stop checks' }
  /** The trial has ended. After a failure the program is left as it is, even if it has exited, until the next `version`. */
  | { readonly kind: 'trialEnded'; readonly failure: string | undefined }
  | { readonly kind: 'end'; readonly status: number }

export const NEVER = Number.POSITIVE_INFINITY

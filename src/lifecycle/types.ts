/** What the life of a program is given, and what it decides. All times are milliseconds. */

export interface LifecycleSettings {
  /** `always`: the program is listed only while its check passes. `for rollouts`: the check has no say in the listing. */
  readonly check: 'none' | 'for rollouts' | 'always'
  /** How long the check may take to pass after a change. */
  readonly startMs: number
  /** How long unlisting may take. After that the store counts as away. */
  readonly unlistMs: number
  /** How long readers take to notice that an address is gone. */
  readonly lingerMs: number
  readonly stopSignal: NodeJS.Signals
  /** From the stop signal to SIGKILL. May be infinite. */
  readonly killMs: number
  /** How long to wait at the end for a program that we may not signal. */
  readonly abandonMs: number
}

/** The result of one check. */
export interface Health {
  /** After `--rise` and `--fall`. */
  readonly status: 'passing' | 'warning' | 'critical'
  readonly output: string
  /** This check by itself. */
  readonly isGood: boolean
}

/** How the present run of the program is doing. */
export interface Vitals {
  /** Since its start. */
  readonly upMs: number
  /** How it has ended, if it has. */
  readonly exit?: string | undefined
  /** `pending`: it has not passed yet, and still has time. */
  readonly check: 'none' | 'pending' | 'passing' | 'failing'
  readonly output?: string | undefined
}

export interface StopRequest {
  /** Instead of `stopSignal`. */
  readonly signal?: NodeJS.Signals | undefined
  /** The terminal or systemd has signalled the program too. */
  readonly isDelivered?: boolean
}

export type Input =
  /** A configuration is ready. Start the program with it, or restart it. */
  | { readonly kind: 'version' }
  /** Judge the newest version. An infinite `settleMs` can only fail. */
  | { readonly kind: 'trial'; readonly settleMs: number }
  | { readonly kind: 'cancel trial' }
  | { readonly kind: 'checked'; readonly id: number; readonly health: Health }
  /** Nothing of the program is left. `mayRecover`: another version can be expected, even without a trial. */
  | { readonly kind: 'exited'; readonly status: number; readonly mayRecover: boolean }
  /** The store has confirmed the `unlist` or `deregister` with this id. */
  | { readonly kind: 'unlisted'; readonly id: number }
  /** While it is held, the program runs without being listed. */
  | { readonly kind: 'hold'; readonly isHeld: boolean }
  | ({ readonly kind: 'stop' } & StopRequest)
  /** The operator will not wait: skip the linger, and send this signal even if one was sent before. */
  | { readonly kind: 'force'; readonly signal: NodeJS.Signals }
  /** The last signal could not be sent, as to a program behind sudo. */
  | { readonly kind: 'signal refused' }
  | { readonly kind: 'tick' }

/** What readers are to know of the program. */
export type Presence =
  | { readonly kind: 'list'; readonly warning?: string }
  | {
      readonly kind: 'unlist'
      readonly status: 'critical' | 'draining'
      readonly reason: string
      readonly isByCheck?: true
    }
  /** For good. `crash` says why, if the program has failed. */
  | { readonly kind: 'deregister'; readonly crash: string | undefined }

export type Output =
  | { readonly kind: 'start' }
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals }
  | (Presence & { readonly id: number })
  /** Forget earlier results, and report each new one with this id. */
  | { readonly kind: 'start checks'; readonly id: number }
  | { readonly kind: 'check now' }
  | { readonly kind: 'stop checks' }
  /** The trial is over. After a failure the program stays as it is, even dead, until the next `version`. */
  | { readonly kind: 'verdict'; readonly failure: string | undefined }
  | { readonly kind: 'end'; readonly status: number }

export const NEVER = Number.POSITIVE_INFINITY

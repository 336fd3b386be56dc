/**
 * What an agent may publish about a failure: only words that muster wrote itself. Pure.
 *
 * The output of a command and the message of an error may quote any secret, and many more people read the store than an agent's log. No
 * pattern recognises every secret, so the type keeps such text out.
 */

declare const IS_PUBLIC: unique symbol

export type PublicReason = string & { readonly [IS_PUBLIC]: true }

export interface Diagnosis {
  /** For the store and the agent's status. */
  readonly reason: PublicReason
  /** What a command or an error said. Only for the agent's log. */
  readonly output?: string | undefined
}

/** A tag for a template literal that takes numbers and other reasons, but no strings. */
export function publicReason(words: TemplateStringsArray, ...parts: readonly (number | PublicReason)[]): PublicReason {
  return ownWords(String.raw({ raw: words }, ...parts))
}

/** Vouches for text that muster has worded elsewhere. Never give it output, a value or the message of an error. */
export function ownWords(text: string): PublicReason {
  return text as PublicReason
}

/** The reason is the error's code, such as `ECONNREFUSED`. */
export function diagnosisOf(error: unknown): Diagnosis {
  const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error]
  const codes = new Set(errors.map((one) => (one as NodeJS.ErrnoException | undefined)?.code ?? 'failed'))
  const output = errors.map((one) => (one instanceof Error ? one.message : String(one))).join('; ')
  return { reason: ownWords([...codes].join(', ')), output }
}

export function isSameDiagnosis(one: Diagnosis, other: Diagnosis | undefined): boolean {
  return one.reason === other?.reason && one.output === other.output
}

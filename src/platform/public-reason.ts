/**
 * A type for failure reasons that an agent may publish: only text that muster wrote itself. Pure.
 *
 * The output of a command and the message of an error may quote any secret, and many more people read the store than an agent's log. No
 * pattern recognises every secret, so the type keeps such text out.
 */

declare const IS_PUBLIC: unique symbol

export type PublicReason = string & { readonly [IS_PUBLIC]: true }

export interface Diagnosis {
  /** For the store and the agent's status. */
  readonly reason: PublicReason
  /** The command's output or the error's message. Only for the agent's log. */
  readonly output?: string | undefined
}

/** A tag for a template literal that takes numbers and other reasons, but no strings. */
export function publicReason(words: TemplateStringsArray, ...parts: readonly (number | PublicReason)[]): PublicReason {
  return trustedReason(String.raw({ raw: words }, ...parts))
}

/** Marks text that muster composed elsewhere as safe to publish. Never pass it command output, a value or an error message. */
export function trustedReason(text: string): PublicReason {
  return text as PublicReason
}

/** The reason is the error's code, such as `ECONNREFUSED`. */
export function diagnosisOf(error: unknown): Diagnosis {
  const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error]
  const codes = new Set(errors.map((one) => (one as { code?: string } | undefined)?.code ?? 'failed'))
  const output = errors.map((one) => (one instanceof Error ? one.message : String(one))).join('; ')
  return { reason: trustedReason([...codes].join(', ')), output }
}

export function isSameDiagnosis(one: Diagnosis, other: Diagnosis | undefined): boolean {
  return one.reason === other?.reason && one.output === other.output
}

/** The base class of most muster errors: a stable code for programs, and one sentence for the user. `docs/errors.md` lists the codes. */

/** Each module extends this with its own name and codes, so that `instanceof` shows where an error comes from. */
export abstract class CodedError<Code extends string> extends Error {
  readonly code: Code

  constructor(code: Code, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }
}

/** The message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

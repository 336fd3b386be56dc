/** The shape that most of our errors share: a stable code for programs, and one sentence for the user. `docs/errors.md` lists the codes. */

/** A folder extends it with its own name and codes, so that `instanceof` tells where an error comes from. */
export abstract class CodedError<Code extends string> extends Error {
  readonly code: Code

  constructor(code: Code, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }
}

/** Of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/**
 * What is wrong with a template, or with what it was given.
 *
 * Owns: the two errors and their wording, which is Go's: name, line and construct, so that what people know how to read stays.
 */

/** Characters of a construct that a message quotes. */
const QUOTED_CHARS_MAX = 60
/** Characters of the rest, which may name a key or a word of the template. */
const PROBLEM_CHARS_MAX = 5000

/** The text is no template. Its code is API. */
export class TemplateSyntaxError extends Error {
  readonly code = 'MUSTER_TEMPLATE_SYNTAX'
  readonly file: string
  readonly line: number

  constructor(file: string, line: number, problem: string) {
    super(`template: ${file}:${line}: ${shortened(problem, PROBLEM_CHARS_MAX)}`)
    this.name = 'TemplateSyntaxError'
    this.file = file
    this.line = line
  }
}

/** The template is valid, but fails with these keys. Its code is API. */
export class TemplateFailedError extends Error {
  readonly code = 'MUSTER_TEMPLATE_FAILED'
  readonly file: string
  readonly line: number

  /** @param column In bytes of characters, from 0, as Go counts. @param construct The text that failed. */
  constructor(
    place: { readonly file: string; readonly line: number; readonly column: number },
    construct: string,
    problem: string,
  ) {
    const text = shortened(construct, QUOTED_CHARS_MAX)
    super(
      `template: ${place.file}:${place.line}:${place.column}: at <${text}>: ${shortened(problem, PROBLEM_CHARS_MAX)}`,
    )
    this.name = 'TemplateFailedError'
    this.file = place.file
    this.line = place.line
  }
}

function shortened(text: string, charsMax: number): string {
  return text.length > charsMax ? `${text.slice(0, charsMax)}...` : text
}

/** A function cannot do what it was asked; the evaluator adds where. It quotes no value, since logs and status pages show it. */
export class FunctionError extends Error {}

export function noValue(): FunctionError {
  return new FunctionError('the value is missing or null: correct its name, test it with if or with, or give a default')
}

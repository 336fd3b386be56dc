/**
 * The errors of parsing and running a template.
 *
 * Their messages follow Go's format, with name, line and construct, which users already know.
 */

/** The most characters of a construct that a message quotes. */
const QUOTED_CHARS_MAX = 60
/** The most characters of the problem's description, which may include a key or a token of the template. */
const PROBLEM_CHARS_MAX = 5000

/** The template cannot be parsed. The error code is API. */
export class TemplateSyntaxError extends Error {
  readonly code = 'MUSTER_TEMPLATE_SYNTAX'
  readonly file: string
  readonly line: number

  constructor(file: string, line: number, problem: string) {
    super(`template: ${file}:${line}: ${truncate(problem, PROBLEM_CHARS_MAX)}`)
    this.name = 'TemplateSyntaxError'
    this.file = file
    this.line = line
  }
}

/** The template is valid, but fails with these keys. The error code is API. */
export class TemplateFailedError extends Error {
  readonly code = 'MUSTER_TEMPLATE_FAILED'
  readonly file: string
  readonly line: number

  /** @param place Its column is in UTF-8 bytes, from 0, as in Go. @param construct The text that failed. */
  constructor(
    place: { readonly file: string; readonly line: number; readonly column: number },
    construct: string,
    problem: string,
  ) {
    const text = truncate(construct, QUOTED_CHARS_MAX)
    super(
      `template: ${place.file}:${place.line}:${place.column}: at <${text}>: ${truncate(problem, PROBLEM_CHARS_MAX)}`,
    )
    this.name = 'TemplateFailedError'
    this.file = place.file
    this.line = place.line
  }
}

function truncate(text: string, charsMax: number): string {
  return text.length > charsMax ? `${text.slice(0, charsMax)}...` : text
}

/** A template function has failed. The evaluator adds the position. The message must quote no value, since logs and status pages show it. */
export class FunctionError extends Error {}

export function noValueError(): FunctionError {
  return new FunctionError('the value is missing or null: correct its name, test it with if or with, or give a default')
}

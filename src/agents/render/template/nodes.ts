/**
 * The syntax tree of a template: statements, pipelines and operands.
 *
 * `at` and `end` are offsets into the source, so that an error can quote the construct that failed.
 */

export interface SourceSpan {
  readonly at: number
  readonly end: number
}

/** One operand of a command. */
export type Operand = SourceSpan &
  (
    | { readonly kind: 'dot' }
    | { readonly kind: 'nil' }
    | { readonly kind: 'bool'; readonly value: boolean }
    | { readonly kind: 'string'; readonly value: string }
    | NumberLiteral
    /** `.A.B`. */
    | { readonly kind: 'field'; readonly names: readonly string[] }
    /** `$x.A.B`. The name includes its `$`. */
    | { readonly kind: 'variable'; readonly name: string; readonly names: readonly string[] }
    | { readonly kind: 'function'; readonly name: string }
    /** `(…)`. */
    | { readonly kind: 'group'; readonly pipeline: Pipeline }
    /** `(…).A.B`. */
    | { readonly kind: 'chain'; readonly of: Operand; readonly names: readonly string[] }
  )

/** An untyped numeric constant, as in Go: an integer parameter accepts `2.0` too. */
interface NumberLiteral {
  readonly kind: 'number'
  /** Undefined if the number is not an integer. */
  readonly integer: bigint | undefined
  readonly float: number
  /** The number has a decimal point or an exponent. It is a float unless the parameter's type requires an integer. */
  readonly isFloatLiteral: boolean
}

export interface PipelineCommand extends SourceSpan {
  readonly operands: readonly Operand[]
}

export interface Pipeline extends SourceSpan {
  /** The variables that are declared or assigned, with their `$`. */
  readonly targets: readonly string[]
  /** `=` rather than `:=`. */
  readonly isAssignment: boolean
  readonly commands: readonly PipelineCommand[]
}

export type StatementList = readonly Statement[]

export type Statement =
  | (SourceSpan & { readonly kind: 'text'; readonly text: string })
  | { readonly kind: 'action'; readonly pipeline: Pipeline }
  | Branch
  | (SourceSpan & { readonly kind: 'template'; readonly name: string; readonly pipeline: Pipeline | undefined })
  | { readonly kind: 'break' }
  | { readonly kind: 'continue' }

export interface Branch extends SourceSpan {
  readonly kind: 'if' | 'with' | 'range'
  readonly pipeline: Pipeline
  readonly body: StatementList
  /** Undefined if there is no `{{else}}`. */
  readonly elseBody: StatementList | undefined
}

/** The parsed contents of one file. */
export interface ParsedTemplate {
  readonly file: string
  readonly source: string
  /** The top-level statements. */
  readonly main: StatementList
  /** `{{define}}` and `{{block}}`, by name. */
  readonly definitions: ReadonlyMap<string, StatementList>
}

/** Line from 1, column in UTF-8 bytes from 0, as Go counts. */
export function lineAndColumn(source: string, at: number): { readonly line: number; readonly column: number } {
  const before = source.slice(0, at)
  const start = before.lastIndexOf('\n') + 1
  return { line: before.split('\n').length, column: Buffer.byteLength(before.slice(start)) }
}

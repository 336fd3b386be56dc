/**
 * Parses the pipeline of one action: variable declarations, commands separated by `|`, and their operands. It tracks the variables in
 * scope.
 */
import type { TemplateToken } from './lexer.ts'
import type { Operand, Pipeline, PipelineCommand } from './nodes.ts'
import { VariableScope } from './scope.ts'
import type { TokenReader } from './token-reader.ts'

/** Whether a name is that of a function. */
export type IsFunctionName = (name: string) => boolean

const KEYWORDS: ReadonlySet<string> = new Set([
  ...['block', 'break', 'continue', 'define', 'else', 'end', 'if', 'range', 'template', 'with'],
])
const INT_MAX = 2n ** 63n
/** The deepest nesting of parentheses. */
const DEPTH_MAX = 200

export class PipelineParser {
  readonly #reader: TokenReader
  readonly #isFunction: IsFunctionName
  #variables = newScope()
  #depth = 0

  constructor(reader: TokenReader, isFunction: IsFunctionName) {
    this.#reader = reader
    this.#isFunction = isFunction
  }

  /** Returns the number of declared variables, to pass to `popTo` later. */
  mark(): number {
    return this.#variables.mark()
  }

  popTo(mark: number): void {
    this.#variables.popTo(mark)
  }

  /** Starts the scope of a definition, in which only `$` exists. Returns the outer scope, to pass to `leave`. */
  enter(): VariableScope<void> {
    const outer = this.#variables
    this.#variables = newScope()
    return outer
  }

  leave(outer: VariableScope<void>): void {
    this.#variables = outer
  }

  /** Consumes a pipeline and its closing token. @param context Names the construct in error messages. @throws TemplateSyntaxError */
  pipeline(context: string, end: 'close' | 'rightParen', isRange: boolean): Pipeline {
    const { at } = this.#reader.peek()
    const { targets, isAssignment } = this.#targets(context, isRange)
    const commands: PipelineCommand[] = []
    while (true) {
      const token = this.#reader.peek()
      if (token.kind === end) {
        this.#reader.next()
        break
      }
      commands.push(this.#command(context, end))
    }
    if (commands.length === 0) throw this.#reader.error(`missing value for ${context}`)
    commands.slice(1).forEach(({ operands }, at) => {
      const first = operands[0]
      if (first !== undefined && ['bool', 'dot', 'nil', 'number', 'string'].includes(first.kind)) {
        throw this.#reader.error(`non executable command in pipeline stage ${at + 2}`)
      }
    })
    return { targets, isAssignment, commands, at, end: commands.at(-1)?.end ?? at }
  }

  #targets(context: string, isRange: boolean): { readonly targets: readonly string[]; readonly isAssignment: boolean } {
    const first = this.#reader.peek()
    const operator = this.#reader.peek(1)
    if (first.kind !== 'variable') return { targets: [], isAssignment: false }
    if (operator.kind === 'comma') {
      this.#reader.next()
      this.#reader.next()
      if (!isRange) throw this.#reader.error(`too many declarations in ${context}`)
      const second = this.#reader.expect('variable', context)
      const declares = this.#isDeclaration(context)
      return { targets: this.#declare([first, second], declares), isAssignment: !declares }
    }
    if (operator.kind !== 'declare' && operator.kind !== 'assign') return { targets: [], isAssignment: false }
    this.#reader.next()
    const declares = this.#isDeclaration(context)
    return { targets: this.#declare([first], declares), isAssignment: !declares }
  }

  #isDeclaration(context: string): boolean {
    const operator = this.#reader.next()
    if (operator.kind !== 'declare' && operator.kind !== 'assign') throw this.#reader.unexpected(operator, context)
    return operator.kind === 'declare'
  }

  #declare(tokens: readonly TemplateToken[], declares: boolean): readonly string[] {
    for (const { text } of tokens) {
      if (declares) this.#variables.declare(text)
      else if (this.#variables.find(text) === undefined) throw this.#reader.error(`undefined variable "${text}"`)
    }
    return tokens.map(({ text }) => text)
  }

  #command(context: string, end: 'close' | 'rightParen'): PipelineCommand {
    const { at } = this.#reader.peek()
    const operands: Operand[] = []
    while (true) {
      const operand = this.#operand()
      if (operand !== undefined) operands.push(operand)
      const token = this.#reader.peek()
      if (token.kind === end) break
      if (token.kind === 'pipe') {
        this.#reader.next()
        if (operands.length === 0) throw this.#reader.error('empty command')
        const next = this.#reader.peek()
        if (next.kind === end) throw this.#reader.error(`missing value for ${context}`)
        return { operands, at, end: token.at }
      }
      if (operand === undefined) {
        this.#reader.next()
        throw this.#reader.unexpected(token, context)
      }
      if (!token.hasSpaceBefore) {
        this.#reader.next()
        throw this.#reader.unexpected(token, 'operand')
      }
    }
    if (operands.length === 0) throw this.#reader.error('empty command')
    return { operands, at, end: this.#reader.at }
  }

  /** Returns undefined if the next token does not start an operand. */
  #operand(): Operand | undefined {
    const term = this.#term()
    if (term === undefined) return undefined
    const names: string[] = []
    while (this.#reader.peek().kind === 'field' && !this.#reader.peek().hasSpaceBefore) {
      names.push(this.#reader.next().text.slice(1))
    }
    if (names.length === 0) return term
    const end = this.#reader.at
    switch (term.kind) {
      case 'field':
      case 'variable':
        return { ...term, names: [...term.names, ...names], end }
      case 'bool':
      case 'string':
      case 'number':
      case 'nil':
      case 'dot':
        throw this.#reader.error(`unexpected . after term "${this.#reader.peek(-2).text}"`)
      default:
        return { kind: 'chain', of: term, names, at: term.at, end }
    }
  }

  #term(): Operand | undefined {
    const token = this.#reader.peek()
    const { at, end, text } = token
    switch (token.kind) {
      case 'word':
        return this.#word(token)
      case 'dot':
        this.#reader.next()
        return { kind: 'dot', at, end }
      case 'field':
        this.#reader.next()
        return { kind: 'field', names: [text.slice(1)], at, end }
      case 'variable':
        this.#reader.next()
        if (this.#variables.find(text) === undefined) throw this.#reader.error(`undefined variable "${text}"`)
        return { kind: 'variable', name: text, names: [], at, end }
      case 'string':
        this.#reader.next()
        return { kind: 'string', value: text, at, end }
      case 'char': {
        this.#reader.next()
        const integer = BigInt(text.codePointAt(0) ?? 0)
        return { kind: 'number', integer, float: Number(integer), isFloatLiteral: false, at, end }
      }
      case 'number':
        this.#reader.next()
        return this.#number(token)
      case 'leftParen': {
        this.#reader.next()
        this.#depth += 1
        if (this.#depth > DEPTH_MAX) throw this.#reader.error(`parentheses nest deeper than ${DEPTH_MAX}`)
        const pipeline = this.pipeline('parenthesized pipeline', 'rightParen', false)
        this.#depth -= 1
        return { kind: 'group', pipeline, at, end: this.#reader.at }
      }
      default:
        return undefined
    }
  }

  #word({ text, at, end }: TemplateToken): Operand | undefined {
    if (KEYWORDS.has(text)) return undefined
    this.#reader.next()
    if (text === 'true' || text === 'false') return { kind: 'bool', value: text === 'true', at, end }
    if (text === 'nil') return { kind: 'nil', at, end }
    if (!this.#isFunction(text)) throw this.#reader.error(`function "${text}" not defined`)
    return { kind: 'function', name: text, at, end }
  }

  #number({ text, at, end }: TemplateToken): Operand {
    const digits = text.replace(/^[+-]/, '')
    const minus = text.startsWith('-')
    const integer = parseInteger(digits)
    if (integer !== undefined) {
      if (integer > INT_MAX || (integer === INT_MAX && !minus)) throw this.#reader.error('integer overflow')
      const value = minus ? -integer : integer
      return { kind: 'number', integer: value, float: Number(value), isFloatLiteral: false, at, end }
    }
    const float = Number(text.replaceAll('_', ''))
    if (!Number.isFinite(float)) throw this.#reader.error(`illegal number syntax: "${text}"`)
    return {
      kind: 'number',
      integer: Number.isInteger(float) ? BigInt(float) : undefined,
      float,
      isFloatLiteral: true,
      at,
      end,
    }
  }
}

function newScope(): VariableScope<void> {
  const scope = new VariableScope<void>()
  scope.declare('$')
  return scope
}

/** Parses an integer in any of Go's bases. Returns undefined for a float or invalid text. */
function parseInteger(digits: string): bigint | undefined {
  const plain = digits.replaceAll('_', '')
  if (/^0[0-7]+$/.test(plain)) return BigInt(`0o${plain.slice(1)}`)
  return /^(0|[1-9][0-9]*|0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO][0-7]+)$/.test(plain) ? BigInt(plain) : undefined
}

/**
 * Evaluates a pipeline: its commands and arguments, and `and` and `or`. It adds the source position to errors.
 */
import assert from 'node:assert'
import type { RenderBudget } from './budget.ts'
import { FunctionError, TemplateFailedError } from './errors.ts'
import {
  callFunction,
  checkArgument,
  checkArgumentCount,
  type FunctionTable,
  type ParameterType,
  typeAt,
} from './functions.ts'
import { memberOf } from './members.ts'
import {
  lineAndColumn,
  type Operand,
  type ParsedTemplate,
  type Pipeline,
  type PipelineCommand,
  type SourceSpan,
} from './nodes.ts'
import { isTrue, type Value } from './values.ts'
import type { TemplateVariables } from './variables.ts'

/** The cost of an argument, or of a name after a dot. A command costs a whole step. */
const OPERAND_STEPS = 0.5

export class PipelineRunner {
  readonly #template: ParsedTemplate
  readonly #functions: FunctionTable
  readonly #variables: TemplateVariables
  readonly #budget: RenderBudget

  constructor(template: ParsedTemplate, functions: FunctionTable, variables: TemplateVariables, budget: RenderBudget) {
    this.#template = template
    this.#functions = functions
    this.#variables = variables
    this.#budget = budget
  }

  /**
   * Evaluates a pipeline, and assigns the result to its variables. @throws TemplateFailedError; FunctionError if the position is that of
   * the whole statement.
   */
  evaluate(pipeline: Pipeline, dot: Value): Value {
    let value: Value | undefined
    for (const command of pipeline.commands) {
      const piped = value
      if (piped !== undefined) this.#budget.hold(piped)
      value = this.#command(command, dot, piped)
      if (piped !== undefined) this.#budget.free(piped)
    }
    assert(value !== undefined, 'a parsed pipeline has at least one command')
    for (const name of pipeline.targets) this.bind(pipeline, name, value)
    return value
  }

  /** Declares or assigns one of the pipeline's variables. */
  bind({ isAssignment }: Pipeline, name: string, value: Value): void {
    this.#budget.spend(OPERAND_STEPS)
    if (isAssignment) this.#variables.assign(name, value)
    else this.#variables.declare(name, value)
  }

  errorAt(span: SourceSpan, problem: string): TemplateFailedError {
    const { file, source } = this.#template
    return new TemplateFailedError(
      { file, ...lineAndColumn(source, span.at) },
      source.slice(span.at, span.end).trim(),
      problem,
    )
  }

  /** @param piped The result of the previous command, or undefined for the first command. */
  #command(command: PipelineCommand, dot: Value, piped: Value | undefined): Value {
    const first = command.operands[0]
    const rest = command.operands.slice(1)
    assert(first !== undefined, 'a parsed command has at least one operand')
    this.#budget.spend(1 + rest.length * OPERAND_STEPS)
    switch (first.kind) {
      case 'function':
        return this.#call(first.name, command, rest, dot, piped)
      case 'field':
        return this.#chain(dot, first.names, command, rest, dot, piped)
      case 'variable':
        return this.#chain(this.#variables.get(first.name), first.names, command, rest, dot, piped)
      case 'chain':
        return this.#chain(this.#operand(first.of, dot, 'any'), first.names, command, rest, dot, piped)
      case 'group':
        // `(eq .a "x") or (eq .a "y")`: Go before 1.14, and so confd 0.16, evaluated only the first parentheses.
        if (rest.length > 0 || piped !== undefined)
          throw this.errorAt(command, 'parentheses take no arguments: write the function first, as in or (…) (…)')
        return this.evaluate(first.pipeline, dot)
    }
    if (rest.length > 0 || piped !== undefined) {
      throw this.errorAt(command, `can't give argument to non-function ${this.#textOf(first)}`)
    }
    if (first.kind === 'nil') throw this.errorAt(command, 'nil is not a command')
    return this.#operand(first, dot, 'any')
  }

  /** Evaluates `.A.B` on a value. The arguments go to the last name. */
  #chain(
    from: Value,
    names: readonly string[],
    span: SourceSpan,
    rest: readonly Operand[],
    dot: Value,
    piped: Value | undefined,
  ): Value {
    if (names.length === 0 && rest.length === 0 && piped === undefined) return from
    this.#budget.spend(names.length * OPERAND_STEPS)
    if (rest.length === 0 && piped === undefined) return this.#members(from, names, span, [])
    this.#budget.hold(from)
    const values = rest.map((operand) => this.#argument(operand, dot, 'any'))
    const value = this.#members(from, names, span, piped === undefined ? values : [...values, piped])
    for (const held of values) this.#budget.free(held)
    this.#budget.free(from)
    return value
  }

  #members(from: Value, names: readonly string[], span: SourceSpan, values: readonly Value[]): Value {
    return this.#withPosition(span, undefined, () => {
      if (names.length === 0 && values.length > 0) throw new FunctionError("can't give argument to non-function")
      const last = names.length - 1
      return names.reduce((value, name, at) => memberOf(value, name, at === last ? values : [], this.#budget), from)
    })
  }

  #call(name: string, span: SourceSpan, rest: readonly Operand[], dot: Value, piped: Value | undefined): Value {
    const definition = this.#functions.get(name)
    assert(definition !== undefined, 'every function in a parsed template is defined')
    const count = rest.length + (piped === undefined ? 0 : 1)
    this.#withPosition(span, undefined, () => checkArgumentCount(name, definition, count))
    if (name === 'and' || name === 'or') return this.#shortCircuit(name, rest, dot, piped)
    const values = rest.map((operand, at) => this.#argument(operand, dot, typeAt(definition, at)))
    if (piped !== undefined) {
      values.push(this.#withPosition(span, undefined, () => checkArgument(piped, typeAt(definition, rest.length))))
    }
    const result = this.#withPosition(span, name, () => callFunction(definition, values, this.#budget))
    for (let at = 0; at < rest.length; at += 1) this.#budget.free(values[at] as Value)
    return result
  }

  /** Evaluates an argument, and holds it in the budget while the next ones are evaluated. The caller frees it. */
  #argument(operand: Operand, dot: Value, type: ParameterType): Value {
    const given = this.#operand(operand, dot, type)
    const value = this.#withPosition(operand, undefined, () => checkArgument(given, type))
    this.#budget.hold(value)
    return value
  }

  /** `and` and `or` stop at the first argument that determines the result. */
  #shortCircuit(name: 'and' | 'or', rest: readonly Operand[], dot: Value, piped: Value | undefined): Value {
    let value: Value = null
    for (const operand of rest) {
      value = this.#operand(operand, dot, 'any')
      if (isTrue(value) === (name === 'or')) return value
    }
    return piped === undefined ? value : piped
  }

  /** @param type The expected type, since a numeric constant has no type of its own. */
  #operand(operand: Operand, dot: Value, type: ParameterType): Value {
    switch (operand.kind) {
      case 'dot':
        return dot
      case 'nil':
        return null
      case 'bool':
      case 'string':
        return operand.value
      case 'number':
        if (type === 'int') {
          if (operand.integer === undefined)
            throw this.errorAt(operand, `expected integer; found ${this.#textOf(operand)}`)
          return operand.integer
        }
        return operand.isFloatLiteral || operand.integer === undefined ? operand.float : operand.integer
      case 'field':
        return this.#chain(dot, operand.names, operand, [], dot, undefined)
      case 'variable':
        return this.#chain(this.#variables.get(operand.name), operand.names, operand, [], dot, undefined)
      case 'chain':
        return this.#chain(this.#operand(operand.of, dot, 'any'), operand.names, operand, [], dot, undefined)
      case 'function':
        return this.#call(operand.name, operand, [], dot, undefined)
      case 'group': {
        const { pipeline } = operand
        return this.evaluate(pipeline, dot)
      }
    }
  }

  /** Adds the source position to a FunctionError. @param name The function that is called. */
  #withPosition<T>(span: SourceSpan, name: string | undefined, job: () => T): T {
    try {
      return job()
    } catch (error) {
      if (!(error instanceof FunctionError)) throw error
      throw this.errorAt(span, name === undefined ? error.message : `error calling ${name}: ${error.message}`)
    }
  }

  #textOf(span: SourceSpan): string {
    return this.#template.source.slice(span.at, span.end)
  }
}

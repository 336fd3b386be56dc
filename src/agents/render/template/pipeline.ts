/**
 * What a pipeline is worth.
 *
 * Owns: commands, arguments, `and` and `or`; where a failure is. Leaves to others: statements (evaluate), variables, functions.
 */
import assert from 'node:assert'
import type { Budget } from './budget.ts'
import { FunctionError, TemplateFailedError } from './errors.ts'
import { callFunction, checkArgument, checkCount, type FunctionTable, type ParameterType, typeAt } from './functions.ts'
import { memberOf } from './members.ts'
import { type Command, type Operand, type ParsedTemplate, type Pipeline, placeOf, type Span } from './nodes.ts'
import { isTrue, type Value } from './values.ts'
import type { Variables } from './variables.ts'

/** Of an argument, or of a name behind a dot. A command takes a whole step. */
const WORD_STEPS = 0.5

export class PipelineRunner {
  readonly #template: ParsedTemplate
  readonly #functions: FunctionTable
  readonly #variables: Variables
  readonly #budget: Budget

  constructor(template: ParsedTemplate, functions: FunctionTable, variables: Variables, budget: Budget) {
    this.#template = template
    this.#functions = functions
    this.#variables = variables
    this.#budget = budget
  }

  /** Value of a pipeline, which its variables get too. @throws TemplateFailedError; FunctionError where only the statement is to blame. */
  value(pipeline: Pipeline, dot: Value): Value {
    let value: Value | undefined
    for (const command of pipeline.commands) {
      const piped = value
      if (piped !== undefined) this.#budget.hold(piped)
      value = this.#command(command, dot, piped)
      if (piped !== undefined) this.#budget.free(piped)
    }
    assert(value !== undefined, 'the parser makes no empty pipelines')
    for (const name of pipeline.targets) this.bind(pipeline, name, value)
    return value
  }

  /** Gives a value to a variable on the left of the pipeline. */
  bind({ assigns }: Pipeline, name: string, value: Value): void {
    this.#budget.spend(WORD_STEPS)
    if (assigns) this.#variables.assign(name, value)
    else this.#variables.declare(name, value)
  }

  failure(span: Span, problem: string): TemplateFailedError {
    const { file, source } = this.#template
    return new TemplateFailedError(
      { file, ...placeOf(source, span.at) },
      source.slice(span.at, span.end).trim(),
      problem,
    )
  }

  /** @param piped What the command before it was worth; undefined: it is the first. */
  #command(command: Command, dot: Value, piped: Value | undefined): Value {
    const first = command.words[0]
    const rest = command.words.slice(1)
    assert(first !== undefined, 'the parser makes no empty commands')
    this.#budget.spend(1 + rest.length * WORD_STEPS)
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
        // `(eq .a "x") or (eq .a "y")`: before 1.14 Go looked only at the first parentheses, and so does confd 0.16.
        if (rest.length > 0 || piped !== undefined)
          throw this.failure(command, 'parentheses take no arguments: write the function first, as in or (…) (…)')
        return this.value(first.pipeline, dot)
    }
    if (rest.length > 0 || piped !== undefined) {
      throw this.failure(command, `can't give argument to non-function ${this.#textOf(first)}`)
    }
    if (first.kind === 'nil') throw this.failure(command, 'nil is not a command')
    return this.#operand(first, dot, 'any')
  }

  /** `.A.B` of a value; arguments go to the last. */
  #chain(
    from: Value,
    names: readonly string[],
    span: Span,
    rest: readonly Operand[],
    dot: Value,
    piped: Value | undefined,
  ): Value {
    if (names.length === 0 && rest.length === 0 && piped === undefined) return from
    this.#budget.spend(names.length * WORD_STEPS)
    if (rest.length === 0 && piped === undefined) return this.#members(from, names, span, [])
    this.#budget.hold(from)
    const values = rest.map((word) => this.#argument(word, dot, 'any'))
    const value = this.#members(from, names, span, piped === undefined ? values : [...values, piped])
    for (const held of values) this.#budget.free(held)
    this.#budget.free(from)
    return value
  }

  #members(from: Value, names: readonly string[], span: Span, values: readonly Value[]): Value {
    return this.#guard(span, undefined, () => {
      if (names.length === 0 && values.length > 0) throw new FunctionError("can't give argument to non-function")
      const last = names.length - 1
      return names.reduce((value, name, at) => memberOf(value, name, at === last ? values : [], this.#budget), from)
    })
  }

  #call(name: string, span: Span, rest: readonly Operand[], dot: Value, piped: Value | undefined): Value {
    const definition = this.#functions.get(name)
    assert(definition !== undefined, 'the parser knows all functions')
    const count = rest.length + (piped === undefined ? 0 : 1)
    this.#guard(span, undefined, () => checkCount(name, definition, count))
    if (name === 'and' || name === 'or') return this.#lazy(name, rest, dot, piped)
    const values = rest.map((word, at) => this.#argument(word, dot, typeAt(definition, at)))
    if (piped !== undefined) {
      values.push(this.#guard(span, undefined, () => checkArgument(piped, typeAt(definition, rest.length))))
    }
    const result = this.#guard(span, name, () => callFunction(definition, values, this.#budget))
    for (let at = 0; at < rest.length; at += 1) this.#budget.free(values[at] as Value)
    return result
  }

  /** It is held while the next ones are worked out. The caller frees it. */
  #argument(word: Operand, dot: Value, type: ParameterType): Value {
    const given = this.#operand(word, dot, type)
    const value = this.#guard(word, undefined, () => checkArgument(given, type))
    this.#budget.hold(value)
    return value
  }

  /** `and` and `or` look no further than they must. */
  #lazy(name: 'and' | 'or', rest: readonly Operand[], dot: Value, piped: Value | undefined): Value {
    let value: Value = null
    for (const word of rest) {
      value = this.#operand(word, dot, 'any')
      if (isTrue(value) === (name === 'or')) return value
    }
    return piped === undefined ? value : piped
  }

  /** @param type What it is for: a number has no type of its own. */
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
          if (operand.whole === undefined)
            throw this.failure(operand, `expected integer; found ${this.#textOf(operand)}`)
          return operand.whole
        }
        return operand.looksFloat || operand.whole === undefined ? operand.float : operand.whole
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
        return this.value(pipeline, dot)
      }
    }
  }

  /** Adds the place to a FunctionError. @param name The function that is called. */
  #guard<T>(span: Span, name: string | undefined, job: () => T): T {
    try {
      return job()
    } catch (error) {
      if (!(error instanceof FunctionError)) throw error
      throw this.failure(span, name === undefined ? error.message : `error calling ${name}: ${error.message}`)
    }
  }

  #textOf(span: Span): string {
    return this.#template.source.slice(span.at, span.end)
  }
}

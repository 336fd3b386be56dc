/**
 * From a parsed template and its functions to text.
 *
 * Owns: statements, loops, calls of templates. Leaves to others: pipelines (pipeline).
 *
 * It keeps a stack of its own: 200 calls with 200 nested statements each would overflow that of JavaScript.
 */
import { Budget } from './budget.ts'
import { FunctionError } from './errors.ts'
import type { FunctionTable } from './functions.ts'
import { entryOf } from './members.ts'
import type { Body, Branch, ParsedTemplate, Pipeline, Span, Statement } from './nodes.ts'
import { PipelineRunner } from './pipeline.ts'
import { printValue } from './print.ts'
import { TextBuilder } from './text-builder.ts'
import { isList, isMap, isNil, isTrue, sortedKeys, typeName, type Value } from './values.ts'
import { Variables } from './variables.ts'

/** Templates that call each other. */
const CALLS_MAX = 200
const CALL_STEPS = 3
const BEGINNING: Span = { at: 0, end: 0 }

/** Statements that are being run. */
interface Frame {
  /** What they belong to. */
  readonly span: Span
  readonly body: Body
  /** Index of the next one. */
  at: number
  dot: Value
  /** Of a range: begins its next turn and gives the dot of that, or undefined after the last. */
  readonly nextTurn: (() => Value | undefined) | undefined
  /** Frees what was held for them. */
  readonly leave: () => void
}

/**
 * Renders a template.
 *
 * @param dot What `.` and `$` are at first. @throws TemplateFailedError
 */
export function renderTemplate(
  template: ParsedTemplate,
  functions: FunctionTable,
  dot: Value,
  budget = new Budget(),
): string {
  return new Evaluation(template, functions, budget).run(dot)
}

class Evaluation {
  readonly #template: ParsedTemplate
  readonly #budget: Budget
  readonly #variables: Variables
  readonly #runner: PipelineRunner
  readonly #output: TextBuilder
  readonly #frames: Frame[] = []
  /** To blame for an error that names no place itself. */
  #span = BEGINNING
  #calls = 0

  constructor(template: ParsedTemplate, functions: FunctionTable, budget: Budget) {
    this.#template = template
    this.#budget = budget
    this.#variables = new Variables(budget)
    this.#runner = new PipelineRunner(template, functions, this.#variables, budget)
    this.#output = new TextBuilder(budget)
  }

  run(dot: Value): string {
    try {
      this.#call(this.#template.file, dot)
      for (let frame = this.#frames.at(-1); frame !== undefined; frame = this.#frames.at(-1)) this.#advance(frame)
      return this.#output.finish()
    } catch (error) {
      throw error instanceof FunctionError ? this.#runner.failure(this.#span, error.message) : error
    }
  }

  #advance(frame: Frame): void {
    if (frame.at < frame.body.length) {
      frame.at += 1
      this.#statement(frame.body[frame.at - 1] as Statement, frame.dot)
      return
    }
    this.#span = frame.span
    const dot = frame.nextTurn?.()
    if (dot === undefined) this.#leave()
    else {
      frame.dot = dot
      frame.at = 0
    }
  }

  /** A range is entered at its end, so that its first turn begins as all others do. */
  #enter(body: Body, dot: Value, leave: Frame['leave'], nextTurn?: Frame['nextTurn']): void {
    this.#frames.push({ span: this.#span, body, at: nextTurn === undefined ? 0 : body.length, dot, nextTurn, leave })
  }

  #leave(): void {
    this.#frames.pop()?.leave()
  }

  #statement(statement: Statement, dot: Value): void {
    switch (statement.kind) {
      case 'text':
        this.#span = statement
        this.#output.add(statement.text)
        break
      case 'action': {
        this.#span = statement.pipeline
        const value = this.#runner.value(statement.pipeline, dot)
        if (statement.pipeline.targets.length === 0) this.#print(value)
        break
      }
      case 'template':
        this.#span = statement
        this.#call(
          statement.name,
          statement.pipeline === undefined ? null : this.#runner.value(statement.pipeline, dot),
        )
        break
      case 'break':
      case 'continue':
        this.#endTurn(statement.kind)
        break
      default:
        this.#span = statement.pipeline
        this.#branch(statement, dot)
    }
  }

  /** The parser allows these only within a range. */
  #endTurn(kind: 'break' | 'continue'): void {
    const at = this.#frames.findLastIndex(({ nextTurn }) => nextTurn !== undefined)
    const range = this.#frames[at] as Frame
    range.at = range.body.length
    while (this.#frames.length > (kind === 'break' ? at : at + 1)) this.#leave()
  }

  #branch({ kind, pipeline, body, otherwise = [] }: Branch, dot: Value): void {
    const mark = this.#variables.mark()
    const value = this.#runner.value(pipeline, dot)
    if (kind === 'range' && !isList(value) && !isMap(value) && !isNil(value))
      throw new FunctionError(`range can't iterate over a value of type ${typeName(value)}`)
    const keys = kind === 'range' && isMap(value) ? sortedKeys(value, this.#budget) : null
    this.#budget.hold(value)
    this.#budget.hold(keys)
    const leave = (): void => {
      this.#budget.free(keys)
      this.#budget.free(value)
      this.#variables.forget(mark)
    }
    if (!isTrue(value)) this.#enter(otherwise, dot, leave)
    else if (kind === 'range')
      this.#enter(body, dot, leave, this.#turns(pipeline, value, keys ?? (value as readonly Value[])))
    else this.#enter(body, kind === 'with' ? value : dot, leave)
  }

  /** @param items Those of a list, or the keys of a map. */
  #turns(pipeline: Pipeline, value: Value, items: readonly Value[]): Frame['nextTurn'] {
    const mark = this.#variables.mark()
    const [first, second] = pipeline.targets
    let at = -1
    return () => {
      this.#variables.forget(mark)
      at += 1
      if (at >= items.length) return undefined
      this.#budget.spend(1)
      const item = items[at] as Value
      const element = isMap(value) ? entryOf(value, String(item), this.#budget) : item
      if (first === undefined) return element
      if (second !== undefined) this.#runner.bind(pipeline, first, isMap(value) ? item : BigInt(at))
      this.#runner.bind(pipeline, second ?? first, element)
      return element
    }
  }

  #call(name: string, value: Value): void {
    this.#budget.spend(CALL_STEPS)
    this.#budget.scan(name.length)
    const body = name === this.#template.file ? this.#template.main : this.#template.defined.get(name)
    if (body === undefined) throw new FunctionError(`template ${JSON.stringify(name)} not defined`)
    if (this.#calls > CALLS_MAX) throw new FunctionError(`templates call each other more than ${CALLS_MAX} deep`)
    this.#calls += 1
    const outer = this.#variables.enter(value)
    this.#enter(body, value, () => {
      this.#variables.leave(outer)
      this.#calls -= 1
    })
  }

  #print(value: Value): void {
    if (typeof value === 'string') {
      this.#output.add(value)
      return
    }
    // It is in memory beside its text.
    this.#budget.hold(value)
    this.#output.add(printValue(value, this.#budget))
    this.#budget.free(value)
  }
}

/**
 * Evaluates a parsed template: statements, loops and calls of templates. `pipeline.ts` evaluates pipelines.
 *
 * It keeps an explicit stack, because 200 calls with 200 nested statements each would overflow the JavaScript stack.
 */
import { RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import type { FunctionTable } from './functions.ts'
import { entryOf } from './members.ts'
import type { Branch, ParsedTemplate, Pipeline, SourceSpan, Statement, StatementList } from './nodes.ts'
import { PipelineRunner } from './pipeline.ts'
import { printValue } from './print.ts'
import { TextBuilder } from './text-builder.ts'
import { isList, isMap, isNil, isTrue, sortedKeys, typeName, type Value } from './values.ts'
import { TemplateVariables } from './variables.ts'

/** The deepest nesting of template calls. */
const CALLS_MAX = 200
const CALL_STEPS = 3
const BEGINNING: SourceSpan = { at: 0, end: 0 }

/** A list of statements that is being run. */
interface StackFrame {
  /** The source range of the enclosing construct. */
  readonly span: SourceSpan
  readonly body: StatementList
  /** The index of the next statement. */
  at: number
  dot: Value
  /** For a `range`: starts the next iteration and returns its dot, or undefined after the last. */
  readonly nextIteration: (() => Value | undefined) | undefined
  /** Frees the values that were held for this frame. */
  readonly leave: () => void
}

/**
 * Renders a template.
 *
 * @param dot The initial value of `.` and `$`. @throws TemplateFailedError
 */
export function renderTemplate(
  template: ParsedTemplate,
  functions: FunctionTable,
  dot: Value,
  budget = new RenderBudget(),
): string {
  return new Evaluation(template, functions, budget).run(dot)
}

class Evaluation {
  readonly #template: ParsedTemplate
  readonly #budget: RenderBudget
  readonly #variables: TemplateVariables
  readonly #runner: PipelineRunner
  readonly #output: TextBuilder
  readonly #frames: StackFrame[] = []
  /** The position to report for an error that has none of its own. */
  #span = BEGINNING
  #callDepth = 0

  constructor(template: ParsedTemplate, functions: FunctionTable, budget: RenderBudget) {
    this.#template = template
    this.#budget = budget
    this.#variables = new TemplateVariables(budget)
    this.#runner = new PipelineRunner(template, functions, this.#variables, budget)
    this.#output = new TextBuilder(budget)
  }

  run(dot: Value): string {
    try {
      this.#call(this.#template.file, dot)
      for (let frame = this.#frames.at(-1); frame !== undefined; frame = this.#frames.at(-1)) this.#advance(frame)
      return this.#output.finish()
    } catch (error) {
      throw error instanceof FunctionError ? this.#runner.errorAt(this.#span, error.message) : error
    }
  }

  #advance(frame: StackFrame): void {
    if (frame.at < frame.body.length) {
      frame.at += 1
      this.#statement(frame.body[frame.at - 1] as Statement, frame.dot)
      return
    }
    this.#span = frame.span
    const dot = frame.nextIteration?.()
    if (dot === undefined) this.#leave()
    else {
      frame.dot = dot
      frame.at = 0
    }
  }

  /** A `range` is entered at the end of its body, so that its first iteration starts like all others. */
  #enter(
    body: StatementList,
    dot: Value,
    leave: StackFrame['leave'],
    nextIteration?: StackFrame['nextIteration'],
  ): void {
    this.#frames.push({
      span: this.#span,
      body,
      at: nextIteration === undefined ? 0 : body.length,
      dot,
      nextIteration,
      leave,
    })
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
        const value = this.#runner.evaluate(statement.pipeline, dot)
        if (statement.pipeline.targets.length === 0) this.#print(value)
        break
      }
      case 'template':
        this.#span = statement
        this.#call(
          statement.name,
          statement.pipeline === undefined ? null : this.#runner.evaluate(statement.pipeline, dot),
        )
        break
      case 'break':
      case 'continue':
        this.#endIteration(statement.kind)
        break
      default:
        this.#span = statement.pipeline
        this.#branch(statement, dot)
    }
  }

  /** The parser allows these only within a range. */
  #endIteration(kind: 'break' | 'continue'): void {
    const at = this.#frames.findLastIndex(({ nextIteration }) => nextIteration !== undefined)
    const range = this.#frames[at] as StackFrame
    range.at = range.body.length
    while (this.#frames.length > (kind === 'break' ? at : at + 1)) this.#leave()
  }

  #branch({ kind, pipeline, body, elseBody = [] }: Branch, dot: Value): void {
    const mark = this.#variables.mark()
    const value = this.#runner.evaluate(pipeline, dot)
    if (kind === 'range' && !isList(value) && !isMap(value) && !isNil(value))
      throw new FunctionError(`range can't iterate over a value of type ${typeName(value)}`)
    const keys = kind === 'range' && isMap(value) ? sortedKeys(value, this.#budget) : null
    this.#budget.hold(value)
    this.#budget.hold(keys)
    const leave = (): void => {
      this.#budget.free(keys)
      this.#budget.free(value)
      this.#variables.popTo(mark)
    }
    if (!isTrue(value)) this.#enter(elseBody, dot, leave)
    else if (kind === 'range')
      this.#enter(body, dot, leave, this.#iterate(pipeline, value, keys ?? (value as readonly Value[])))
    else this.#enter(body, kind === 'with' ? value : dot, leave)
  }

  /** @param items The items of a list, or the keys of a map. */
  #iterate(pipeline: Pipeline, value: Value, items: readonly Value[]): StackFrame['nextIteration'] {
    const mark = this.#variables.mark()
    const [first, second] = pipeline.targets
    let at = -1
    return () => {
      this.#variables.popTo(mark)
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
    this.#budget.chargeScan(name.length)
    const body = name === this.#template.file ? this.#template.main : this.#template.definitions.get(name)
    if (body === undefined) throw new FunctionError(`template ${JSON.stringify(name)} not defined`)
    if (this.#callDepth > CALLS_MAX) throw new FunctionError(`templates call each other more than ${CALLS_MAX} deep`)
    this.#callDepth += 1
    const outer = this.#variables.enter(value)
    this.#enter(body, value, () => {
      this.#variables.leave(outer)
      this.#callDepth -= 1
    })
  }

  #print(value: Value): void {
    if (typeof value === 'string') {
      this.#output.add(value)
      return
    }
    // The value and its text are in memory at the same time.
    this.#budget.hold(value)
    this.#output.add(printValue(value, this.#budget))
    this.#budget.free(value)
  }
}

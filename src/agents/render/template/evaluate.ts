/**
 * From a parsed template and its functions to text.
 *
 * Owns: statements, loops, calls of templates, how deep they nest. Leaves to others: pipelines (pipeline).
 */
import { Budget } from './budget.ts'
import { FunctionError } from './errors.ts'
import type { FunctionTable } from './functions.ts'
import { entryOf } from './members.ts'
import type { Body, Branch, ParsedTemplate, Span, Statement } from './nodes.ts'
import { PipelineRunner } from './pipeline.ts'
import { printValue } from './print.ts'
import { TextBuilder } from './text-builder.ts'
import { isList, isMap, isNil, isTrue, sortedKeys, typeName, type Value } from './values.ts'
import { Variables } from './variables.ts'

/** Templates that call each other. */
const CALLS_MAX = 200
/** Statements within statements, through all calls. The stack has to hold these, and the deepest value within the deepest parentheses. */
const NESTING_MAX = 1000
const CALL_STEPS = 3

/** How a list of statements ended. */
type Flow = 'on' | 'break' | 'continue'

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
  #calls = 0
  #nesting = 0

  constructor(template: ParsedTemplate, functions: FunctionTable, budget: Budget) {
    this.#template = template
    this.#budget = budget
    this.#variables = new Variables(budget)
    this.#runner = new PipelineRunner(template, functions, this.#variables, budget)
    this.#output = new TextBuilder(budget)
  }

  run(dot: Value): string {
    return this.#runner.guard({ at: 0, end: 0 }, undefined, () => {
      this.#variables.within(dot, () => this.#body(this.#template.main, dot))
      return this.#output.finish()
    })
  }

  #body(body: Body, dot: Value): Flow {
    if (this.#nesting >= NESTING_MAX)
      throw new FunctionError(`statements and calls nest deeper than ${NESTING_MAX}: end the recursion sooner`)
    this.#nesting += 1
    let flow: Flow = 'on'
    for (const statement of body) {
      try {
        flow = this.#statement(statement, dot)
      } catch (error) {
        throw error instanceof FunctionError ? this.#runner.failure(spanOf(statement), error.message) : error
      }
      if (flow !== 'on') break
    }
    this.#nesting -= 1
    return flow
  }

  #statement(statement: Statement, dot: Value): Flow {
    switch (statement.kind) {
      case 'text':
        this.#output.add(statement.text)
        return 'on'
      case 'action': {
        const { pipeline } = statement
        const value = this.#runner.value(pipeline, dot)
        if (pipeline.targets.length === 0) this.#print(value)
        return 'on'
      }
      case 'template': {
        const value = statement.pipeline === undefined ? null : this.#runner.value(statement.pipeline, dot)
        this.#call(statement.name, value)
        return 'on'
      }
      case 'break':
      case 'continue':
        return statement.kind
      default:
        return this.#branch(statement, dot)
    }
  }

  #branch(branch: Branch, dot: Value): Flow {
    const mark = this.#variables.mark()
    const value = this.#runner.value(branch.pipeline, dot)
    this.#budget.hold(value)
    let flow: Flow = 'on'
    if (branch.kind === 'range') flow = this.#range(branch, value, dot)
    else if (isTrue(value)) flow = this.#body(branch.body, branch.kind === 'with' ? value : dot)
    else if (branch.otherwise !== undefined) flow = this.#body(branch.otherwise, dot)
    this.#budget.free(value)
    this.#variables.forget(mark)
    return flow
  }

  #range(branch: Branch, value: Value, dot: Value): Flow {
    if (isList(value)) {
      if (value.length > 0) return this.#each(branch, value.length, (at) => [BigInt(at), value[at] ?? null])
    } else if (isMap(value)) {
      if (value.size > 0) return this.#eachEntry(branch, value)
    } else if (!isNil(value)) {
      throw this.#runner.failure(branch.pipeline, `range can't iterate over a value of type ${typeName(value)}`)
    }
    return branch.otherwise === undefined ? 'on' : this.#body(branch.otherwise, dot)
  }

  #eachEntry(branch: Branch, map: ReadonlyMap<string, Value>): Flow {
    const keys = sortedKeys(map, this.#budget)
    this.#budget.hold(keys)
    this.#each(branch, keys.length, (at) => [keys[at] ?? '', entryOf(map, keys[at] ?? '', this.#budget)])
    this.#budget.free(keys)
    return 'on'
  }

  #each(branch: Branch, count: number, pairAt: (at: number) => readonly [Value, Value]): Flow {
    const { targets } = branch.pipeline
    for (let at = 0; at < count; at += 1) {
      this.#budget.spend(1)
      const mark = this.#variables.mark()
      const [key, element] = pairAt(at)
      targets.forEach((name, place) => {
        this.#runner.bind(branch.pipeline, name, targets.length === 2 && place === 0 ? key : element)
      })
      const flow = this.#body(branch.body, element)
      this.#variables.forget(mark)
      if (flow === 'break') break
    }
    return 'on'
  }

  #call(name: string, value: Value): void {
    this.#budget.spend(CALL_STEPS)
    this.#budget.scan(name.length)
    const body = name === this.#template.file ? this.#template.main : this.#template.defined.get(name)
    if (body === undefined) throw new FunctionError(`template ${JSON.stringify(name)} not defined`)
    this.#calls += 1
    if (this.#calls > CALLS_MAX) throw new FunctionError(`templates call each other more than ${CALLS_MAX} deep`)
    this.#variables.within(value, () => this.#body(body, value))
    this.#calls -= 1
  }

  #print(value: Value): void {
    // A list or map is in memory beside its text. A text is its own.
    const held = typeof value === 'object' ? value : null
    this.#budget.hold(held)
    this.#output.add(printValue(value, this.#budget))
    this.#budget.free(held)
  }
}

function spanOf(statement: Statement): Span {
  if (statement.kind === 'action') return statement.pipeline
  return 'at' in statement ? statement : { at: 0, end: 0 }
}

/**
 * The variables of one run of a template. Each value is held in the budget for as long as a variable refers to it. `scope.ts` resolves the
 * names.
 */
import { ITEM_BYTES, type RenderBudget } from './budget.ts'
import { FunctionError } from './errors.ts'
import { type Variable, VariableScope } from './scope.ts'
import type { Value } from './values.ts'

/** The size of a variable without its value. */
const VARIABLE_BYTES = 2 * ITEM_BYTES

export class TemplateVariables {
  readonly #budget: RenderBudget
  #scope = new VariableScope<Value>()

  constructor(budget: RenderBudget) {
    this.#budget = budget
  }

  /** Starts the scope of a called template, in which only `$` exists. Returns the outer scope, to pass to `leave`. */
  enter(root: Value): VariableScope<Value> {
    const outer = this.#scope
    this.#scope = new VariableScope()
    this.declare('$', root)
    return outer
  }

  leave(outer: VariableScope<Value>): void {
    this.popTo(0)
    this.#scope = outer
  }

  mark(): number {
    return this.#scope.mark()
  }

  /** Removes the variables declared since `mark`. */
  popTo(mark: number): void {
    this.#scope.popTo(mark, this.#free)
  }

  declare(name: string, value: Value): void {
    this.#budget.chargeScan(name.length)
    this.#budget.holdBytes(VARIABLE_BYTES)
    this.#budget.hold(value)
    this.#scope.declare(name, value)
  }

  assign(name: string, value: Value): void {
    const variable = this.#find(name)
    this.#budget.free(variable.value)
    this.#budget.hold(value)
    variable.value = value
  }

  get(name: string): Value {
    return this.#find(name).value
  }

  /** The parser has seen a declaration, but it may not have been executed: `{{if .}}{{$x := 1}}{{else}}{{$x}}{{end}}`. */
  #find(name: string): Variable<Value> {
    this.#budget.chargeScan(name.length)
    const variable = this.#scope.find(name)
    if (variable === undefined) throw new FunctionError(`undefined variable: ${name}: declare it before this action`)
    return variable
  }

  readonly #free = (value: Value): void => {
    this.#budget.freeBytes(VARIABLE_BYTES)
    this.#budget.free(value)
  }
}

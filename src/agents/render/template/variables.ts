/**
 * The variables of one run of a template.
 *
 * Owns: that the budget holds each value for as long as a variable has it. Leaves to others: which name means which variable (scope).
 */
import { type Budget, ITEM_BYTES } from './budget.ts'
import { FunctionError } from './errors.ts'
import { Scope, type Variable } from './scope.ts'
import type { Value } from './values.ts'

/** A variable without its value. */
const VARIABLE_BYTES = 2 * ITEM_BYTES

export class Variables {
  readonly #budget: Budget
  #scope = new Scope<Value>()

  constructor(budget: Budget) {
    this.#budget = budget
  }

  /** A template is called: it sees only `$`. Returns what `leave` wants. */
  enter(root: Value): Scope<Value> {
    const outer = this.#scope
    this.#scope = new Scope()
    this.declare('$', root)
    return outer
  }

  leave(outer: Scope<Value>): void {
    this.forget(0)
    this.#scope = outer
  }

  mark(): number {
    return this.#scope.mark()
  }

  /** Forgets the variables that came since `mark`. */
  forget(mark: number): void {
    this.#scope.forget(mark, this.#free)
  }

  declare(name: string, value: Value): void {
    this.#budget.scan(name.length)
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

  /** The parser has seen a declaration, but that may not have run: `{{if .}}{{$x := 1}}{{else}}{{$x}}{{end}}`. */
  #find(name: string): Variable<Value> {
    this.#budget.scan(name.length)
    const variable = this.#scope.find(name)
    if (variable === undefined) throw new FunctionError(`undefined variable: ${name}: declare it before this action`)
    return variable
  }

  readonly #free = (value: Value): void => {
    this.#budget.freeBytes(VARIABLE_BYTES)
    this.#budget.free(value)
  }
}

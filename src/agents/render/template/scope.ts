/**
 * The variables in scope in one template, used by both the parser and the evaluator.
 *
 * A later variable shadows an earlier one of the same name. Lookups take constant time.
 */

/**
 * Up to this many names keep their map entry after their variable is gone. A `range` declares the same few in each iteration, and deleting
 * is slow.
 */
const IDLE_NAMES_MAX = 64

export interface Variable<T> {
  readonly name: string
  value: T
  /** The earlier variable of the same name that this variable hides. */
  readonly shadowed: Variable<T> | undefined
}

export class VariableScope<T> {
  readonly #declared: Variable<T>[] = []
  readonly #visible = new Map<string, Variable<T> | undefined>()

  declare(name: string, value: T): void {
    const variable = { name, value, shadowed: this.#visible.get(name) }
    this.#declared.push(variable)
    this.#visible.set(name, variable)
  }

  find(name: string): Variable<T> | undefined {
    return this.#visible.get(name)
  }

  /** Returns a position to pass to `popTo` later. */
  mark(): number {
    return this.#declared.length
  }

  /** Removes the variables declared since the mark. */
  popTo(mark: number, onRemoved?: (value: T) => void): void {
    while (this.#declared.length > mark) {
      const { name, value, shadowed } = this.#declared.pop() as Variable<T>
      if (shadowed === undefined && this.#visible.size > IDLE_NAMES_MAX) this.#visible.delete(name)
      else this.#visible.set(name, shadowed)
      onRemoved?.(value)
    }
  }
}

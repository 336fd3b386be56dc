/**
 * The variables that one template sees, for the parser and for a run.
 *
 * Owns: that a later one hides an earlier one of its name, and finding one in constant time.
 */

/** So many names may keep their entry without a variable. A range declares the same few in each turn, and deleting is slow. */
const IDLE_NAMES_MAX = 64

export interface Variable<T> {
  readonly name: string
  value: T
  readonly hidden: Variable<T> | undefined
}

export class Scope<T> {
  readonly #declared: Variable<T>[] = []
  readonly #visible = new Map<string, Variable<T> | undefined>()

  declare(name: string, value: T): void {
    const variable = { name, value, hidden: this.#visible.get(name) }
    this.#declared.push(variable)
    this.#visible.set(name, variable)
  }

  find(name: string): Variable<T> | undefined {
    return this.#visible.get(name)
  }

  /** For `forget`. */
  mark(): number {
    return this.#declared.length
  }

  /** Forgets those that came since the mark. */
  forget(mark: number, onForgotten?: (value: T) => void): void {
    while (this.#declared.length > mark) {
      const { name, value, hidden } = this.#declared.pop() as Variable<T>
      if (hidden === undefined && this.#visible.size > IDLE_NAMES_MAX) this.#visible.delete(name)
      else this.#visible.set(name, hidden)
      onForgotten?.(value)
    }
  }
}

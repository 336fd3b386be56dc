/** A bounded number of places. Who finds none is refused. */
export class ConcurrencyLimit {
  readonly #placesMax: number
  #taken = 0

  constructor(placesMax: number) {
    this.#placesMax = placesMax
  }

  /** False: there is none. */
  take(): boolean {
    if (this.#taken >= this.#placesMax) return false
    this.#taken += 1
    return true
  }

  leave(): void {
    this.#taken -= 1
  }
}

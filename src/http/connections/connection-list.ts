/**
 * A doubly linked list for open connections, in the order in which they were added.
 *
 * A Set would keep closed connections in memory until the next full garbage collection. V8 replaces a Set's table after a few additions and
 * removals, and each old table still refers to its entries and to the next table. Once one of them is in the old generation, minor
 * collections have to copy all later ones.
 */

/** An item's place in a list. */
export interface Link<Item> {
  readonly item: Item
  /** Undefined once the item is removed. */
  list: ConnectionList<Item> | undefined
  previous: Link<Item> | undefined
  next: Link<Item> | undefined
}

export class ConnectionList<Item> {
  #first: Link<Item> | undefined
  #last: Link<Item> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get oldest(): Link<Item> | undefined {
    return this.#first
  }

  add(item: Item): Link<Item> {
    const link: Link<Item> = { item, list: this, previous: this.#last, next: undefined }
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
    this.#size += 1
    return link
  }

  /** Does nothing if the link was removed before. */
  remove(link: Link<Item>): void {
    const { list, previous, next } = link
    if (list !== this) return
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    // A removed link may be in the old generation too, and must not keep its neighbours alive.
    link.list = undefined
    link.previous = undefined
    link.next = undefined
    this.#size -= 1
  }

  /** Returns a copy, so the caller may remove items while it iterates. */
  items(): Item[] {
    const items: Item[] = []
    for (let link = this.#first; link !== undefined; link = link.next) items.push(link.item)
    return items
  }
}

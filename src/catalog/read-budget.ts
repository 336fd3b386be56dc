/** Limits how many records a member parses at once. A service can fill the whole store, and parsing that would stall the event loop. */

/** The budget in characters. Parsing that much takes about a tenth of a second. */
const CHARS_MAX = 8 * 1024 * 1024
/** The fixed cost of a key with a typical record, in characters. So at most 16,384 keys are read. */
const KEY_CHARS = 512
const USUAL_ITEMS = 24
/** The cost of each tag, attribute or other JSON item beyond `USUAL_ITEMS`. */
const ITEM_CHARS = 48

export class ReadBudget {
  usedChars = 0

  /** Whether the budget was exceeded, so that some keys were not read. */
  get isExhausted(): boolean {
    return this.usedChars > CHARS_MAX
  }

  /** Charges for one key and its separate record, if any. Returns whether they fit in the budget. */
  take(value: string | undefined, record?: string): boolean {
    if (!this.isExhausted) this.usedChars += KEY_CHARS + costOf(value) + costOf(record)
    return !this.isExhausted
  }
}

function costOf(text = ''): number {
  let items = 0
  for (const delimiter of [',', '[', '{'])
    for (let at = text.indexOf(delimiter); at >= 0; at = text.indexOf(delimiter, at + 1)) items += 1
  return text.length + ITEM_CHARS * Math.max(0, items - USUAL_ITEMS)
}

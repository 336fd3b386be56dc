/** How many records a member may parse in one go. A service can fill the whole store, and parsing that would stall the loop. Pure. */

/** About a tenth of a second. */
const CHARS_MAX = 8 * 1024 * 1024
/** A key with a record of the usual fields costs as much time as so many characters. So at most 16,384 are read. */
const KEY_CHARS = 512
const USUAL_ITEMS = 24
/** Each further tag, attribute or other item of JSON. */
const ITEM_CHARS = 48

export class ReadBudget {
  usedChars = 0

  /** Something was left unread. */
  get isSpent(): boolean {
    return this.usedChars > CHARS_MAX
  }

  /** Whether one more key may be read, with its record if that is a key of its own. */
  take(value: string | undefined, record?: string): boolean {
    if (!this.isSpent) this.usedChars += KEY_CHARS + costOf(value) + costOf(record)
    return !this.isSpent
  }
}

function costOf(text = ''): number {
  let items = 0
  for (const sign of [',', '[', '{'])
    for (let at = text.indexOf(sign); at >= 0; at = text.indexOf(sign, at + 1)) items += 1
  return text.length + ITEM_CHARS * Math.max(0, items - USUAL_ITEMS)
}

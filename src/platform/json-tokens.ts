/** A JSON tokenizer, for counting tokens before parsing. For a text of tiny values, `JSON.parse` needs twenty times its size in memory. */
import { endOfString } from './json-size.ts'

/** Skips commas and colons. After the last token, `next` returns an empty string. */
export class JsonTokens {
  line = 1
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  /** Whether more than `countMax` tokens are left. Stops reading as soon as that is known. */
  hasMoreThan(countMax: number): boolean {
    if (this.#text.length <= countMax) return false
    for (let count = 1; this.next() !== ''; count += 1) if (count > countMax) return true
    return false
  }

  next(): string {
    const text = this.#text
    for (; ' \t\r\n,:'.includes(text.charAt(this.#at)) && this.#at < text.length; this.#at += 1) {
      if (text[this.#at] === '\n') this.line += 1
    }
    const from = this.#at
    let to = from + 1
    if (text[from] === '"') to = endOfString(text, from) + 1
    else if (!'{}[]'.includes(text.charAt(from))) {
      while (!' \t\r\n,]}'.includes(text.charAt(to))) to += 1
    }
    this.#at = to
    return text.slice(from, to)
  }
}

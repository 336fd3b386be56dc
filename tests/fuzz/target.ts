/** Code shared by the fuzzers of our own parsers: the input generators, and the time limit for one input. */
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { cpuMs } from '../support/cpu-time.ts'

/** By the behaviour that each of them checks. */
export type Properties = Readonly<Record<string, fc.Property<unknown[]>>>

/** Linear work on the longest input takes a tenth of this, and quadratic work ten times as much. */
const INPUT_CPU_MS_MAX = 1000

/** How the name of a property from `pumped` ends. Its inputs cost a thousand times as much. */
export const PUMPED = ' little time'

export function soup(pieces: readonly string[], maxLength: number): fc.Arbitrary<string> {
  return fc.array(fc.constantFrom(...pieces), { maxLength, size: 'max' }).map((all) => all.join(''))
}

/** One of `texts`, in which up to three places have given way to a piece, or to nothing. */
export function damaged(texts: fc.Arbitrary<string>, pieces: readonly string[]): fc.Arbitrary<string> {
  const edit = fc.tuple(fc.noBias(fc.nat(9999)), fc.nat(3), fc.constantFrom('', ...pieces))
  return fc.tuple(texts, fc.array(edit, { maxLength: 3 })).map(([whole, edits]) =>
    edits.reduce((text, [place, length, piece]) => {
      const at = place % (text.length + 1)
      return text.slice(0, at) + piece + text.slice(at + length)
    }, whole),
  )
}

/** A few pieces between two others, repeated up to `chars`. A failure prints the three, and not the whole text. */
export function pumped(pieces: readonly string[], chars: number, check: (text: string) => unknown) {
  return fc.property(soup(pieces, 4), soup(pieces, 3), soup(pieces, 3), (head, unit, tail) => {
    const text = head + unit.repeat((chars - head.length - tail.length) / (unit.length || 1)) + tail
    const startMs = cpuMs()
    check(text)
    const spentMs = cpuMs() - startMs
    assert.ok(spentMs < INPUT_CPU_MS_MAX, `it took ${spentMs} ms of CPU`)
  })
}

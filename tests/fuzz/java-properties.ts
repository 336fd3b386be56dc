/** Fuzzes the properties parser against `java.util.Properties`. One Java process handles all inputs. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import * as fc from 'fast-check'
import { type Pairs, pairsIn } from './flat-file.ts'
import { PIECES, properties as withoutJava } from './properties.ts'
import { type Properties, soup } from './target.ts'

// It ends with its input, and so with this process.
const java = spawn('java', [join(import.meta.dirname, 'ReadProperties.java')], { stdio: ['pipe', 'pipe', 'inherit'] })
const answers = createInterface(java.stdout)[Symbol.asyncIterator]()

async function readByJava(text: string): Promise<Pairs | undefined> {
  java.stdin.write(`${Buffer.from(text).toString('hex')}\n`)
  const { value: line } = await answers.next()
  if (line === 'refused') return undefined
  const pairs = line === '' ? [] : line.split(' ')
  return pairs.map((pair) => pair.split('=').map((hex) => Buffer.from(hex, 'hex').toString('utf16le')))
}

/** Java takes a name twice and half of a surrogate pair, which muster refuses. */
function isStorable(pairs: Pairs): boolean {
  return new Map(pairs).size === pairs.length && pairs.every(([, value]) => value.isWellFormed())
}

export const properties: Properties = {
  ...withoutJava,
  'a file is read as Java reads it': fc.property(soup(PIECES, 14), async (text) => {
    // Of a last line that is one backslash, Java makes an empty name. muster passes over it.
    fc.pre(!/(^|[\r\n])[ \t\f]*\\[\r\n]?$/.test(text))
    const theirs = await readByJava(text)
    const ours = pairsIn(text, { format: 'properties', documents: 'all' })
    if (theirs === undefined) assert.equal(ours, undefined)
    else if (isStorable(theirs)) assert.deepEqual(ours, theirs)
    // Documents may repeat a name, and the last one wins as in Java.
    else if (ours !== undefined) assert.deepEqual(new Map(ours), new Map(theirs))
  }),
}

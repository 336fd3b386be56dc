/** Checks the export and the parsing of `.env` files against real shells. */
import { execFileSync } from 'node:child_process'
import { parse } from 'dotenv'
import * as fc from 'fast-check'
import { describe, expect, test, vi } from 'vitest'
import { readText } from '../../../src/agents/apply/source.ts'
import { writeDocument } from '../../../src/agents/apply/write.ts'
import { collection, scalar } from '../../../src/document/node.ts'
import { scratchDir } from '../../support/scratch.ts'
import { cases, SEED } from '../../support/search.ts'

const text = fc.string({ unit: fc.constantFrom(...'qnt1 \t\n\'\'""\\\\$`#!~:;&(){}[*=é\u00a0'), maxLength: 6 })
const sample = (arbitrary) => fc.sample(arbitrary, { seed: SEED, numRuns: cases(5000) })
const written = (value, format, name = 'V') =>
  writeDocument('/app', collection('', 'map', [scalar(name, 'text', value)]), format).join('')
const read = (file, format, warn?) => readText(file, { format, warn }).children[0].text

/** What `V` is after each file. With `-e`, an attempt to run a part of one fails the test. */
async function inShell(shell: string, files: readonly string[]): Promise<string[]> {
  const input = `PATH=.\n${files.map((file) => `unset V\n${file}\nprintf '%s\\0' "$V"\n`).join('')}`
  const options = { input, cwd: await scratchDir(), env: { PATH: process.env['PATH'] }, encoding: 'utf8' }
  return execFileSync(shell, ['-e'], options).split('\0').slice(0, -1)
}

function succeeds(work: () => unknown, refusal: RegExp): boolean {
  try {
    work()
    return true
  } catch (error) {
    expect(error.message).toMatch(refusal)
    return false
  }
}

describe.for(['sh', 'bash'])(`.env files in %s (seed ${SEED})`, async (shell) => {
  const values = ["k7'Qx$zR2", "Don't `q`", "it's $(q)", ...(await sample(text))]

  test('the shell and dotenv read an env export alike, and only values with an apostrophe are rejected', async () => {
    const taken = values.filter(
      (one) => !one.includes("'") || succeeds(() => written(one, 'env'), /"V".*--format shell/),
    )
    const files = taken.map((value) => written(value, 'env'))
    expect(await inShell(shell, files)).toEqual(taken)
    expect(files.map((file) => parse(file).V)).toEqual(taken)
  })

  test('the shell reads every value of a shell export unchanged', async () => {
    expect(
      await inShell(
        shell,
        values.map((value) => written(value, 'shell')),
      ),
    ).toEqual(values)
  })

  test.for(['env', 'shell'])(
    'the shell and the parser agree on every file that parses as %s without a warning',
    async (format) => {
      const part = fc.tuple(fc.constantFrom('', "'", '"'), text).map(([quote, inner]) => quote + inner + quote)
      const line = fc.tuple(fc.constantFrom('', 'export '), fc.array(part, { minLength: 1, maxLength: 2 }))
      const files = (await sample(line))
        .map(([head, parts]) => `${head}V=${parts.join('')}\n`)
        // A further line of a value without quotes is no part of the assignment.
        .filter((file) => !/\n(\s*\u00a0|.*[=:])/.test(file))
        .filter((file) => {
          const warn = vi.fn()
          return succeeds(() => read(file, format, warn), /^line \d+: /) && warn.mock.calls.length === 0
        })
      expect(files.length).toBeGreaterThan(cases(1000))
      const values = await inShell(shell, files)
      expect(files.map((file) => [file, read(file, format)])).toEqual(files.map((file, at) => [file, values[at]]))
    },
  )
})

test.for([
  ["V='it'\\''s'", "it's"],
  ['V=a\\ b"c"; # comment', 'a bc'],
  ['V="a\\`b\\\nc"', 'a`bc'],
])('the shell format parses the quoting in %j', ([file, value]) => expect(read(file, 'shell')).toBe(value))

test.for([
  ['V="k7\'Qx$zR2"\n', "k7'Qx$zR2"],
  ['V="Don\'t `q` \\`"\n', "Don't `q` \\`"],
  ['V="a\\r\nb"\n', 'a\r\nb'],
])('the existing export %j is still parsed, and is written for the dotenv format but not for env', ([file, value]) => {
  expect(read(file, 'env')).toBe(value)
  expect(written(value, 'dotenv')).toBe(file)
  expect(() => written(value, 'env')).toThrow('--format dotenv')
})

test('an env export rejects names that a shell would expand or execute, and accepts harmless ones', () => {
  for (const name of ['`q`', '$(q)', 'q;V', 'q>V', 'V+']) expect(() => written('1', 'env', name)).toThrow('this name')
  expect(written("it's 5$", 'env', 'db.host')).toBe('db.host="it\'s 5$"\n')
})

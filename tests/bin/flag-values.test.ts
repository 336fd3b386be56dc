/** Tests rules for all flags of muster and musterd: durations accept a unit, and a repeated flag never drops a value silently. */
import { expect, test } from 'vitest'
import { parseCommandLine } from '../../bin/muster/cli/arguments.ts'
import { fullProgram } from '../../bin/muster/main.ts'
import { parseDurationMs } from '../../src/platform/duration.ts'
import { loadConfig } from '../../src/server/config/load.ts'
import { OPTION_ROWS } from '../../src/server/config/options.ts'
import { parseValue } from '../../src/server/config/values.ts'

const program = await fullProgram()
const optionsOf = (command) => [...command.options, ...command.commands.flatMap(optionsOf)]

test("parses durations with Go's syntax", () => {
  expect(['0', '1.1h', '1m30s', '.5s', '1500µs'].map((text) => parseDurationMs(text))).toEqual([
    0, 3_960_000, 90_000, 500, 1.5,
  ])
  for (const text of ['', '5', 's', '1m30', '1 s', '-1s', '1w', '1e3s'])
    expect(parseDurationMs(text), text).toBeUndefined()
})

test("every duration flag accepts a unit, and a bare number uses the flag's default unit", () => {
  const durations = optionsOf(program).filter(({ flags }) => /<(SECONDS|DURATION|MIN\[:MAX\])>/.test(flags))
  expect(durations.length).toBeGreaterThan(30)
  for (const { long, parseArg } of durations) {
    // As in etcdctl, these two have always needed a unit.
    const bare = /^--(total-)?timeout$/.test(long) ? '90s' : '90'
    expect(parseArg('1m30s'), long).toEqual(parseArg(bare))
  }
  const rows = OPTION_ROWS.filter(([, { unit }]) => unit === 'milliseconds')
  expect(new Set(rows.flatMap(([, row]) => [parseValue(row, '1.5s'), parseValue(row, '1500')]))).toEqual(
    new Set([1500]),
  )
})

test.for([
  ['set /a 1 --ttl 1 --ttl 2', ['ttl']],
  ['--endpoints a ls --endpoints b', ['endpoints']],
  ['register web --attr a=1 --attr b=1 --attr a=2', ['attr']],
  ['set /a 1 --ttl 1 --ttl 1', []],
  ['register web --tag a --tag b --attr a=1 --attr b=1', []],
  ['role grant r --path /a --path /b', []],
])('parsing "%s" reports %j as the overridden flags', ([line, overridden]) => {
  expect(parseCommandLine(program, line.split(' '))).toMatchObject({ overriddenFlags: overridden })
})

test('musterd warns when a repeated flag overrides an earlier value', () => {
  expect(loadConfig(['--name', 'a', '--name=b'], {})).toMatchObject({
    config: { name: 'b' },
    warnings: [expect.stringContaining('--name was given more than once')],
  })
})

/** Tests the CLI's help and its hints for usage errors. These tests need no process or server. */
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { parseCommandLine } from '../../bin/muster/cli/arguments.ts'
import { formatOverview } from '../../bin/muster/cli/overview.ts'
import { hintForCommand, hintForFlag } from '../../bin/muster/cli/usage-hints.ts'
import { fullProgram } from '../../bin/muster/main.ts'

const program = await fullProgram()

function everyCommand(group: Command): readonly Command[] {
  return group.commands.flatMap((command) => [command, ...everyCommand(command)])
}

function helpOf(command: Command): string {
  let text = ''
  command.configureOutput({ writeOut: (part) => (text += part) }).outputHelp()
  return text
}

function adviceOn(line: string): string | undefined {
  const reading = parseCommandLine(program, line.split(' '))
  if (reading.kind === 'unknown') return hintForCommand(reading.group, reading.word)
  if (reading.kind !== 'usageError' || reading.flag === undefined) throw new Error(`no usage error: ${line}`)
  return hintForFlag(reading.command, reading.flag)
}

test('the overview describes the main commands, then lists every command once in groups of at most 8', () => {
  const [, , first = '', all = ''] = formatOverview(program).split('\n\n')
  const described = [...first.matchAll(/^ {2}(\S+) +\S/gm)].map(([, name]) => name)
  expect(described).toEqual(['set', 'get', 'ls', 'run', 'discover', 'apply', 'status', 'console', 'init'])
  const groups = [...all.matchAll(/\S {2,}(.+)/g)].map(([, names = '']) => names.split(', '))
  expect(groups.flat().sort()).toEqual(program.commands.map((command) => command.name()).sort())
  expect(Math.max(...groups.map((names) => names.length))).toBeLessThanOrEqual(8)
  expect(
    program.commands.filter((command) => command.description().length > 64).map((command) => command.name()),
  ).toEqual([])
})

test('help text avoids nonstandard terms and describes every visible flag', () => {
  const odd =
    /\bauthorit|users (are )?on\b|\bwords\b|\b(un)?well\b|patience|processor|is whole|\bplace\b|those who sign/i
  expect(formatOverview(program)).not.toMatch(odd)
  for (const command of everyCommand(program)) {
    expect(helpOf(command).replace(/\s+/g, ' '), command.name()).not.toMatch(odd)
    expect(command.options.filter(({ hidden, description }) => !hidden && description === '')).toEqual([])
  }
})

test.each(['import', 'export'])('%s still accepts --patience, the old name of --retry-timeout', (name) => {
  for (const flag of ['--patience', '--retry-timeout']) {
    expect(parseCommandLine(program, [name, flag, '1'])).toEqual({
      kind: 'run',
      overriddenFlags: [],
      commanderArgs: [name, `${flag}=1`, '--'],
    })
  }
})

test.each([
  ['put /a 1', 'use muster set KEY VALUE'],
  ['del /a', 'use muster rm KEY (with -r for a directory)'],
  ['endpoint status', 'use muster status'],
  ['user grant-role ann reader', 'use muster user grant USER --roles ROLE'],
  ['defrag', 'muster compacts its data by itself, so there is no such command'],
  ['stauts', 'did you mean muster status?'],
  ['gte /a', 'did you mean muster get?'],
  ['snap', 'did you mean muster snapshot?'],
  ['member lsit', 'did you mean muster member list?'],
  ['constructor', 'muster --help lists the commands'],
  ['role dance', 'muster role --help lists the commands'],
  ['set /a 1 --ttl 30sec', '--ttl takes whole seconds, bare or with a unit (s, m, h or d): --ttl 30'],
  ['lock x --ttl 119.5s -- true', '--ttl takes whole seconds, bare or with a unit (s, m, h or d): --ttl 120'],
  ['mkdir /d --ttl 0.999999d', '--ttl takes whole seconds, bare or with a unit (s, m, h or d): --ttl 86400'],
  ['--timeout 3 get /a', '--timeout takes a number with a unit (ms, s, m, h or d): --timeout 3s'],
  ['render --kill-timeout 720h', undefined],
  ['ls -rp /', 'short flags cannot be joined: write -r -p'],
  ['ls --recusive /', 'did you mean --recursive?'],
  ['--ttl 30 set /a 1', 'put --ttl after the name of its command'],
  ['get -r /a', 'get reads one key: use muster ls -r, or muster export'],
  ['get --prefix /a', 'keys form directories here: use -r with ls, rm or watch'],
  ['-w json get /a', 'use -o simple, extended or json'],
  ['get -x /a', undefined],
])('gives the expected hint, if any, for the invalid command line "%s"', (line, advice) => {
  expect(adviceOn(line)).toBe(advice)
})

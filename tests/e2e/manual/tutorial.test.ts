/**
 * Verifies docs/tutorial.md: its blocks run in order in one shell, print what the page shows, and fail no request.
 *
 * Only the ports and the home directory differ from a reader's. The logs of the run must not warn of anything that is not wrong.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFailed, test } from 'vitest'
import { type Child, ROOT } from '../../support/child.ts'
import { installCommands } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const PAGE = 'docs/tutorial.md'
const TEXT = readFileSync(join(ROOT, PAGE), 'utf8')
const PORT = /\b7[1-4]0\d\b/g
const STEP_MS_MAX = 120_000
/** For each block of commands, whether the sentence before it tells the reader to repeat it. */
const IS_REPEATED = [...TEXT.matchAll(/^(.*)\n\n```sh$/gm)].map(([, line = '']) => line.includes('Repeat this command'))
const AGENTS = ['billing-1', 'billing-2', 'shop', 'ambassador']

/** In a shown output, `…` stands for any text within a line, or for any lines if it stands alone. */
function patternOf(shown: string): RegExp {
  const lines = shown.split('\n').map((line) => {
    const parts = line.split('…').map((part) => part.split(/ +/).map(RegExp.escape).join(' +'))
    return line === '…' ? '(?:.*\n)*' : `${parts.join('.*')}\n`
  })
  return new RegExp(`^${lines.join('')}$`)
}

/** Types commands into a shell that keeps its functions, variables and jobs. @returns what they print, and their last exit status. */
async function type(terminal: Child, commands: string): Promise<{ readonly output: string; readonly status: number }> {
  const from = terminal.stdout.length
  terminal.write(`{ ${commands}\n} </dev/null 2>&1; echo "end of ${from}: $?"\n`)
  const end = await terminal.untilOutput(new RegExp(`end of ${from}: (\\d+)\n`), STEP_MS_MAX)
  // The shell reports a killed job whenever it notices.
  const output = terminal.stdout.slice(from, end.index).replaceAll(/^bash: .* Killed .*\n/gm, '')
  return { output, status: Number(end[1]) }
}

test('the commands of tutorial.md print what it shows, fail no request, and leave nothing behind', {
  timeout: 5 * STEP_MS_MAX,
}, async () => {
  const [home, programs] = [await scratchDir(), await scratchDir()]
  await installCommands(programs)
  const env = { HOME: home, PATH: `${programs}:${process.env['PATH']}`, MUSTER_RUNTIME_DIR: join(programs, 'run') }
  const openTerminal = () => startChild('bash', [], { cwd: home, env, group: true, input: true })
  const [first, second] = [openTerminal(), openTerminal()]
  const ports = new Map<string, number>()
  for (const port of new Set(TEXT.match(PORT))) ports.set(port, await freePort())
  const withPorts = (text: string) => text.replaceAll(PORT, (port) => `${ports.get(port)}`)
  const folder = join(home, 'muster-tutorial')
  const logOf = (name: string) => readFileSync(join(folder, `${name}.log`), 'utf8')
  onTestFailed(() => console.error(first.stdout.slice(-5_000), second.stdout.slice(-1_000)))

  const run = async (commands: string, shown: string | undefined, isRepeated = false) => {
    const output = async () => (await type(first, commands)).output
    if (shown === undefined) expect(await type(first, commands), commands).toMatchObject({ status: 0 })
    else if (isRepeated) await expect.poll(output, { interval: 3_000, timeout: STEP_MS_MAX }).toMatch(patternOf(shown))
    else expect(await output(), commands).toMatch(patternOf(shown))
  }
  const [setUp, ...blocks] = commandBlocks(PAGE).map(({ commands, shown }, at) => ({
    commands: withPorts(commands),
    shown,
    isRepeated: IS_REPEATED[at],
  }))
  const cleanUp = blocks.pop()

  await run(setUp.commands, setUp.shown)
  for (const { path, text } of fileBlocks(PAGE)) writeFileSync(join(folder, path), text)
  for (const { commands, shown, isRepeated } of blocks) {
    if (commands.startsWith('while ')) {
      // The ambassador may start more slowly than the services, but not than a reader.
      await expect.poll(() => logOf('ambassador'), { timeout: STEP_MS_MAX }).toContain('listening service=billing')
      second.write(`exec 2>&1; ${commands}\n`)
      for (const line of shown.split('\n'))
        await second.untilOutput(new RegExp(patternOf(line).source.slice(0, -1), 'm'), STEP_MS_MAX)
      for (const name of AGENTS) expect(logOf(name), `the start of ${name}`).not.toMatch(/critical|fails/)
      expect(logOf('shop')).toMatch(/registering shop\/.* status=starting\n(.*\n)*.* status=passing\n/)
    } else await run(commands, shown, isRepeated)
  }
  await second.untilOutput(/costs 15 euros/, STEP_MS_MAX)
  second.kill('SIGINT')
  await second.exited

  const answers = second.stdout.trimEnd().split('\n').slice(0, -1)
  expect(answers.filter((line) => !/^[\d:]+ Tea costs 1[025] euros, says billing-[12]$/.test(line))).toEqual([])
  for (const id of ['billing-1', 'billing-2']) expect(second.stdout).toContain(`12 euros, says ${id}`)
  expect(logOf('billing-1')).toContain('PRICE must be a number')
  expect(logOf('billing-2')).not.toMatch(/PRICE must be a number|critical/)
  for (const name of [...AGENTS, 'a', 'b', 'c'])
    expect(logOf(name), name).not.toMatch(/overwritten|cannot take part|cannot save|outdated and cleared|undefined/)

  await run(cleanUp.commands, cleanUp.shown)
  expect((await type(first, 'jobs -r')).output).toBe('')
  expect(existsSync(folder)).toBe(false)
})

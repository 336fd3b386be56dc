/** A child that dies fails its test with its output, and an end that the test has caused or expects does not. */
import { expect, test } from 'vitest'
import { Child, unlessChildDies } from './child.ts'
import { quoted } from './commands.ts'
import { eventually, NEVER_MS } from './eventually.ts'
import { startChild } from './scratch.ts'

const FOR_EVER = new Promise(() => {})
const shell = (line: string) => startChild('sh', ['-c', line], { group: true })

test.fails('the runner ends a test that waits for a dead child', { timeout: NEVER_MS }, () => {
  shell('exit 1')
  return FOR_EVER
})

test('the failure says how the child died, and what it printed', async () => {
  const failureOf = (start) => unlessChildDies(() => start() && FOR_EVER).catch(String)
  const failed = failureOf(() => shell('echo out$((1+1)); echo err >&2; exit 3'))
  expect(await failed).toMatch(/status 3.*out2\nerr/s)
  expect(await failureOf(() => new Child('/no/such/program', []))).toContain('ENOENT')
})

test('of several children that end, only the unexpected one fails the test', async () => {
  const run = unlessChildDies(async () => {
    const expected = [shell('true'), shell('exit 3').mayFail(), shell('exec sleep 600')]
    expected[2].kill('SIGTERM')
    await shell('exit 4').exited
    await eventually('their ends', () => expected.every(({ running }) => !running))
    shell('kill -USR2 $$')
    await FOR_EVER
  })
  await expect(run).rejects.toThrow('a child died (SIGUSR2)')
})

test('quoted words reach a program unchanged', async () => {
  const words = ['My Projects/müster', `it's "$HOME"`, '', '*']
  const child = shell(`printf '%s\\n' ${quoted(...words)}`)
  await child.exited
  expect(child.stdout).toBe(`${words.join('\n')}\n`)
})

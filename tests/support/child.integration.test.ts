/** Tests that a child process that dies fails its test and shows its output, unless the test caused or expects the exit. */
import { expect, test } from 'vitest'
import { Child, unlessChildDies } from './child.ts'
import { quoted } from './commands.ts'
import { eventually, NEVER_MS } from './eventually.ts'
import { startChild } from './scratch.ts'

const FOR_EVER = new Promise(() => {})
const shell = (line: string) => startChild('sh', ['-c', line], { group: true })

test.fails('the runner fails a waiting test when its child process dies', { timeout: NEVER_MS }, () => {
  shell('exit 1')
  return FOR_EVER
})

test("the failure includes the child's exit status and output", async () => {
  const failureOf = (start) => unlessChildDies(() => start() && FOR_EVER).catch(String)
  const failed = failureOf(() => shell('echo out$((1+1)); echo err >&2; exit 3'))
  expect(await failed).toMatch(/status 3.*out2\nerr/s)
  expect(await failureOf(() => new Child('/no/such/program', []))).toContain('ENOENT')
})

test('only an unexpected child exit fails the test', async () => {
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

test('quoted arguments reach the program unchanged', async () => {
  const words = ['My Projects/müster', `it's "$HOME"`, '', '*']
  const child = shell(`printf '%s\\n' ${quoted(...words)}`)
  await child.exited
  expect(child.stdout).toBe(`${words.join('\n')}\n`)
})

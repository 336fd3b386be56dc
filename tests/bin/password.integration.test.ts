/** Tests that the password prompt stays out of a command's output, and that Ctrl-C or a signal at the prompt ends only the command. */

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { MUSTER, quoted } from '../support/commands.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { hasTerminals, Terminal } from '../support/terminal.ts'
import { startWithUsersOn } from '../support/users-on.ts'

const TOOL = quoted(NODE, MUSTER)

/** A server, keys in it, and a folder for output. */
async function rig() {
  const { url, as } = await startWithUsersOn(['/services*'])
  const root = as('root:r')
  await root.set('/services/web/a', '10.0.0.5:80')
  const folder = await scratchDir()
  const shell = (words: string): Terminal => new Terminal(words, { MUSTER_ENDPOINTS: url, OUT: folder })
  return { folder, shell, url }
}

describe.skipIf(!hasTerminals())('the password prompt on a terminal', () => {
  test.each([
    { words: '-u root export', first: /^\{.*\}$/ },
    { words: '-u root status --json', first: /^\{"healthy":true,/ },
    { words: '-u al discover web -o env', first: /^WEB_COUNT=1$/ },
  ])('does not appear in the redirected output of $words', async ({ words, first }) => {
    const { folder, shell } = await rig()
    const terminal = shell(`${TOOL} ${words} >$OUT/said`)
    await terminal.untilShown(/Password: /)
    terminal.type(words.includes('al') ? 'a\r' : 'r\r')
    expect(await terminal.exited).toBe(0)
    const said = await readFile(join(folder, 'said'), 'utf8')
    expect(said.split('\n')[0]).toMatch(first)
    expect(terminal.shown).toMatch(/^Password: /)
  })

  test.each([
    'lock a -- true',
    'elect a b',
    'discover web',
    'env /services -- true',
    'export -o $OUT/all',
    'import --from http://127.0.0.1:1',
    'get /a',
    'status',
  ])('Ctrl-C at the prompt of %s exits with 130 and restores terminal echo', async (words) => {
    const { shell } = await rig()
    const terminal = shell(`${TOOL} -u root ${words}; echo status $?; stty -a; ls $OUT`)
    await terminal.untilShown(/Password: /)
    terminal.type('se\x03')
    await terminal.untilShown(/status 130\r\n/)
    await terminal.exited
    expect(terminal.shown).toMatch(/ echo /)
    expect(terminal.shown).toMatch(/ icanon /)
    expect(terminal.shown).not.toContain('all')
  })

  test('SIGTERM at the prompt exits with 143', async () => {
    const { shell } = await rig()
    const terminal = shell(`echo pid $$; exec ${TOOL} -u root lock a -- true`)
    const [, pid] = await terminal.untilShown(/pid (\d+)/)
    await terminal.untilShown(/Password: /)
    process.kill(Number(pid), 'SIGTERM')
    expect(await terminal.exited).toBe(143)
  })
})

test('a password piped to stdin leaves no prompt in the output', async () => {
  const { url } = await rig()
  const line = `echo a | ${TOOL} -u al discover web -o env`
  const child = startChild('sh', ['-c', line], { env: { MUSTER_ENDPOINTS: url } })
  expect(await child.exited).toEqual({ code: 0, signal: null })
  expect(child.stdout).toMatch(/^WEB_COUNT=1\n/)
})

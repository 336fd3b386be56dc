/** Tests that signals reach a server that is launched by a start script without `exec`. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { MUSTER, quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const cluster = clusterOfFile({ members: 1 })
const member = (): string => cluster().urls[0] ?? ''
const put = (key: string, value: string) => cluster().client.put(member(), key, { value })

/** The server gives its port up only after it has run a program, so well after its script has ended. */
async function startBehindScript(words: (folder: string) => Promise<readonly string[]> | readonly string[]) {
  const [folder, port] = [await scratchDir(), await freePort()]
  const server = `
    const isAlive = (pid) => { try { return process.kill(Number(pid), 0) } catch { return false } }
    process.on('SIGHUP', () => console.log('reloads'))
    process.on('SIGTERM', () => require('child_process').execFile(process.execPath, ['-e', '0'], () => { console.log(isAlive(process.env.AGENT) ? 'ended in order' : 'was left behind'); process.exit() }))
    require('net').createServer().listen(${port}, '127.0.0.1', () => console.log('serves', process.env.COLOUR, process.env.SIZE))`
  await writeFile(join(folder, 'server.cjs'), server)
  await writeFile(
    join(folder, 'start.sh'),
    `#!/bin/sh\nAGENT=$PPID ${quoted(NODE)} server.cjs\necho the script goes on\n`,
    {
      mode: 0o755,
    },
  )
  const env = { MUSTER_ENDPOINTS: member(), MUSTER_RUNTIME_DIR: join(folder, 'run') }
  const child = startChild(NODE, [MUSTER, ...(await words(folder)), '--', './start.sh'], {
    cwd: folder,
    env,
    group: true,
  })
  await child.untilOutput(/^serves/m)
  return child
}

async function confdir(folder: string): Promise<readonly string[]> {
  for (const name of ['conf.d', 'templates']) await mkdir(join(folder, name))
  await writeFile(join(folder, 'conf.d/a.toml'), '[template]\nsrc = "a"\ndest = "a"\nkeys = ["/r"]\n')
  await writeFile(join(folder, 'templates/a'), '{{getv "/r"}}')
  await put('/r', '1')
  return ['render', '--confdir', '.']
}

test('env restarts both the start script and its server, with variables merged from several prefixes', async () => {
  await Promise.all([put('/defaults/colour', 'grey'), put('/defaults/size', 'small'), put('/app/colour', 'red')])
  const child = await startBehindScript(() => [
    'env',
    '--wait',
    '10ms',
    '--splay',
    '50ms',
    '/defaults',
    '--prefix',
    '/app',
  ])
  await put('/app/colour', 'blue')
  await child.untilOutput(/^serves blue/m)
  expect(child.stdout).toBe('serves red small\nended in order\nserves blue small\n')
})

test('render sends the reload signal to the server without killing its start script', async () => {
  const child = await startBehindScript(confdir)
  for (const count of [1, 2]) {
    await put('/r', `${count + 1}`)
    await eventually('the reload', () => child.stdout.split('reloads').length > count)
  }
  expect(child.exit).toBeUndefined()
})

test.for([
  ['env', () => ['env', '/nothing', '--allow-missing', '/nothing']],
  ['render', confdir],
  ['register', () => ['register', 'web', '--host', '127.0.0.1', '--port', '1']],
  ['lock', () => ['lock', 'job']],
] as const)(
  'on SIGTERM, muster %s exits only after the server behind the start script has exited',
  async ([, words]) => {
    const child = await startBehindScript(words)
    process.kill(child.pid, 'SIGTERM')
    const { code } = await child.exited
    expect([child.stdout.trim().split('\n').at(-1), code]).toEqual(['ended in order', 143])
  },
)

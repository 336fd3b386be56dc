/** Runs instances of one service under real supervisors. Their program is `witness-server.cjs`. Everything stops when the test ends. */
import { join } from 'node:path'
import { expect, onTestFailed } from 'vitest'
import { readAllInstances } from '../../src/agents/register/permanent.ts'
import { NODE } from './child.ts'
import { quoted } from './commands.ts'
import { eventually } from './eventually.ts'
import { freePort } from './free-port.ts'
import { patientClientOf } from './odd-server.ts'
import { openShell } from './page-shell.ts'

export const WITNESS = quoted(NODE, join(import.meta.dirname, 'witness-server.cjs'))
export const QUICKLY = '--linger 50ms --settle 100ms --wait 10ms --check-interval 50ms'

export async function startRunRig({ urls: [url] }, name) {
  const shell = await openShell({ MUSTER_ENDPOINTS: url, STORE_URL: url })
  const client = patientClientOf([url])
  const set = (value, key = 'value') => client.set(`/config/${name}/${key}`, value)
  const instances = () => readAllInstances(client, name, { prefix: '/services' })
  const start = (line) => {
    const child = shell.start(`exec ${line}`)
    onTestFailed(() => console.error(`--- ${line}\n${child.stdout}${child.stderr.slice(-3000)}`))
    return child
  }
  await set('one')
  return {
    ...{ ...shell, start, client, set, instances },
    async copy(flags = '', program = WITNESS) {
      const port = await freePort()
      return Object.assign(
        start(`muster run ${name} --host 127.0.0.1 --port ${port} ${QUICKLY} ${flags} -- ${program}`),
        { port },
      )
    },
    passing: (count) =>
      eventually(
        `${count} passing`,
        async () => (await instances()).filter(({ status }) => status === 'passing').length === count,
      ),
    rollout: (pattern) => expect.poll(() => shell.run(`muster rollout status ${name} || true`)).toMatch(pattern),
    /** Waits until the programs of a copy have printed just this. */
    saw: (copy, lines) => expect.poll(() => copy.stdout.trim().replaceAll('\n', ', ')).toBe(lines),
  }
}

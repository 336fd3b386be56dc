/**
 * How soon readers are current after a burst of changes: the library, `muster dns`, `muster render` and `muster env`, one at a time.
 *
 * The burst is as fast as it can be: transactions that each move 10,000 instances of services. Then one more instance moves, and the time runs
 * from that answer until the reader shows it.
 */
import { Resolver } from 'node:dns/promises'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { MusterClient } from '../../src/entry/client.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { ROOT } from '../contenders.ts'
import type { Job, JobContext, Sample } from '../row.ts'
import { untilExit, type Workspace } from '../workspace.ts'

const INSTANCES = 10_000
const MARK = '/services/mark/1'
const CURRENT_MS_MAX = 30_000
const LOOK_MS = 5

interface Reader extends AsyncDisposable {
  /** Where it believes the marked instance to be. */
  host(): Promise<string | undefined> | string | undefined
}

const READERS = { library, dns, render, env }

export const burstJob: Job = {
  rows: [
    {
      name: 'burst',
      title: 'current after a burst of changes',
      measures: Object.keys(READERS).map((name) => ({
        id: `${name}Ms`,
        label: `${name} ms`,
        digits: 0,
        goal: { of: 'value', bound: 'max', limit: 2000 },
      })),
    },
  ],
  ownCluster: true,
  isOursOnly: true,
  run: async (context) => [await run(context)],
}

async function run({ cluster, workspace, effort }: JobContext): Promise<Sample> {
  const url = (await cluster.leader()).clientUrl
  await using writer = new MusterClient({ endpoints: [url], timeoutMs: CURRENT_MS_MAX })
  const values: Record<string, number> = {}
  let round = 0
  const mark = async (reader: Reader): Promise<number> => {
    const host = `10.255.0.${++round}`
    await writer.set(MARK, `${host}:80`)
    const fromMs = performance.now()
    while ((await reader.host()) !== host) {
      if (performance.now() - fromMs > CURRENT_MS_MAX) throw new Error(`a reader never showed ${host}`)
      await sleep(LOOK_MS)
    }
    return performance.now() - fromMs
  }
  for (const [name, start] of Object.entries(READERS)) {
    await using reader = await start(url, workspace)
    await mark(reader)
    for (let made = 0; made < effort.bulkKeys; made += INSTANCES) await moveAll(writer, ++round)
    values[`${name}Ms`] = await mark(reader)
  }
  return { row: 'burst', values, errors: [] }
}

async function moveAll(writer: MusterClient, round: number): Promise<void> {
  const changes = Array.from({ length: INSTANCES }, (_, at) => {
    const key = `/services/s${Math.floor(at / 10)}/${at}`
    return { action: 'set', key, value: `10.${round}.${at >> 8}.${at & 255}:80` } as const
  })
  await writer.txn({ changes })
}

async function library(url: string): Promise<Reader> {
  const client = new MusterClient({ endpoints: [url] })
  let address: string | undefined
  const following = (async () => {
    for await (const { nodes } of client.follow('/services')) address = nodes.get(MARK)?.value
  })()
  return {
    host: () => address?.split(':')[0],
    async [Symbol.asyncDispose]() {
      await client.close()
      await following
    },
  }
}

async function dns(url: string, workspace: Workspace): Promise<Reader> {
  const address = `127.0.0.1:${await freePort()}`
  const resolver = new Resolver({ timeout: 200, tries: 1 })
  resolver.setServers([address])
  const host = async (): Promise<string | undefined> =>
    (await resolver.resolve4('mark.service.muster').catch(() => []))[0]
  return { host, ...agent(workspace, url, ['dns', '--listen', address]) }
}

async function render(url: string, workspace: Workspace): Promise<Reader> {
  const folder = workspace.folder('confd')
  const file = join(folder, 'out')
  for (const name of ['conf.d', 'templates']) mkdirSync(join(folder, name))
  writeFileSync(
    join(folder, 'templates/a.tmpl'),
    `{{getv "${MARK}"}}\n{{range gets "/services/*/*"}}{{.Key}} {{.Value}}\n{{end}}`,
  )
  writeFileSync(join(folder, 'conf.d/a.toml'), `[template]\nsrc = "a.tmpl"\ndest = "${file}"\nkeys = ["/services"]\n`)
  return { host: () => hostIn(file), ...agent(workspace, url, ['render', '--confdir', folder]) }
}

/** With render's default wait. Its own would add a second of quiet. */
async function env(url: string, workspace: Workspace): Promise<Reader> {
  const file = join(workspace.folder('env'), 'out')
  const program = ['sh', '-c', 'echo "$MARK_1" >"$0"; exec sleep 1000', file]
  return {
    host: () => hostIn(file),
    ...agent(workspace, url, ['env', '--wait', '20ms:1s', '/services', '--', ...program]),
  }
}

function hostIn(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8').split(':', 1)[0] : undefined
}

function agent(workspace: Workspace, url: string, words: readonly string[]): AsyncDisposable {
  const errorFile = join(workspace.folder('agent'), 'errors')
  const child = workspace.spawn(process.execPath, [join(ROOT, 'dist/bin/muster.js'), '--endpoints', url, ...words], {
    output: 'drop',
    errorFile,
  })
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGTERM')
      await untilExit(child)
    },
  }
}

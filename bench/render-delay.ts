/** `node bench/render-delay.ts`: how long a change takes from a member into a file of `muster render`. The goal: 100 ms at the median. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { startServer } from '../src/entry/server.ts'
import { ROOT } from './contenders.ts'
import { percentile } from './statistics.ts'
import { Workspace } from './workspace.ts'

const CHANGES = 9
/** Longer than the agent's longest wait, so that each change comes alone. */
const REST_MS = 1_100
const CHANGE_MS_MAX = 15_000

await using server = await startServer()
await using client = server.client()
const workspace = new Workspace()
const folder = workspace.folder('confd')
const out = join(folder, 'out')

/** Milliseconds from before the write until the file has the value. */
async function change(value: string): Promise<number> {
  const beganMs = performance.now()
  await client.set('/n', value)
  while (!existsSync(out) || readFileSync(out, 'utf8') !== value) {
    if (performance.now() - beganMs > CHANGE_MS_MAX) throw new Error(`${out} never held ${value}`)
    await sleep(1)
  }
  return performance.now() - beganMs
}

try {
  mkdirSync(join(folder, 'conf.d'))
  mkdirSync(join(folder, 'templates'))
  writeFileSync(join(folder, 'templates/a.tmpl'), '{{getv "/n"}}')
  writeFileSync(join(folder, 'conf.d/a.toml'), `[template]\nsrc = "a.tmpl"\ndest = "${out}"\nkeys = ["/"]\n`)
  const args = [join(ROOT, 'bin/muster.ts'), 'render', '--confdir', folder, '--endpoints', server.url]
  workspace.spawn(process.execPath, args, { output: 'drop', errorFile: join(folder, 'errors') })
  await change('first')
  const tookMs: number[] = []
  for (let n = 0; n < CHANGES; n += 1) {
    await sleep(REST_MS)
    tookMs.push(await change(String(n)))
  }
  tookMs.sort((a, b) => a - b)
  console.log(`median ${percentile(tookMs, 50).toFixed(0)} ms, worst ${percentile(tookMs, 100).toFixed(0)} ms`)
} finally {
  workspace.close()
}

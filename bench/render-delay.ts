/**
 * `node bench/render-delay.ts`: measures how long a change to a key takes to reach a file written by `muster render`.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { startServer } from '../src/entry/server.ts'
import { CHECKOUT_ROOT } from './contenders.ts'
import { percentile } from './statistics.ts'
import { Workspace } from './workspace.ts'

const CHANGES = 9
/** Longer than the maximum debounce time of `muster render`, so that each change is rendered separately. */
const PAUSE_MS = 1_100
const CHANGE_MS_MAX = 15_000

await using server = await startServer()
await using client = server.client()
const workspace = new Workspace()
const folder = workspace.createFolder('confd')
const out = join(folder, 'out')

/** Milliseconds from before the write until the file has the value. */
async function timeChange(value: string): Promise<number> {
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
  const args = [join(CHECKOUT_ROOT, 'bin/muster.ts'), 'render', '--confdir', folder, '--endpoints', server.url]
  workspace.spawn(process.execPath, args, { output: 'drop', errorFile: join(folder, 'errors') })
  await timeChange('first')
  const delaysMs: number[] = []
  for (let n = 0; n < CHANGES; n += 1) {
    await sleep(PAUSE_MS)
    delaysMs.push(await timeChange(String(n)))
  }
  delaysMs.sort((a, b) => a - b)
  console.log(`median ${percentile(delaysMs, 50).toFixed(0)} ms, worst ${percentile(delaysMs, 100).toFixed(0)} ms`)
} finally {
  workspace.close()
}

/** Tests that the server gives the V8 heap most of its available memory, unless doing so would override the user's configuration. */
import { readFileSync } from 'node:fs'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { HEAP_PERCENT, memoryLimitBytes } from '../../src/platform/supervisor/memory-limit.ts'
import { NODE, ROOT } from '../support/child.ts'
import { MUSTERD } from '../support/commands.ts'
import { memberArgs, planMembers } from '../support/member-process.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const REPORT = `data:text/javascript,process.on('exit', () => console.error(JSON.stringify([process.pid, ...process.execArgv, 'malloc ' + process.env.MALLOC_MMAP_THRESHOLD_])))`

/** The limits of the heap on the command line of the process that ends. */
async function limitsOf(words: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<unknown[]> {
  const child = startChild(NODE, ['--import', REPORT, MUSTERD, ...words, '--version'], { env })
  expect((await child.exited).code).toBe(0)
  const [pid, ...options] = JSON.parse(child.stderr) as unknown[]
  expect(pid).toBe(child.pid)
  return options.filter((option) => String(option).startsWith('--max'))
}

test('musterd raises the heap limit and keeps its process id', async () => {
  const mebibytes = Math.floor((memoryLimitBytes() * HEAP_PERCENT) / 100 / 2 ** 20)
  expect(await limitsOf([])).toEqual([`--max-old-space-size=${mebibytes}`, expect.stringContaining('--max-heap-size')])
})

test('keeps a heap limit that the user set in NODE_OPTIONS', async () => {
  expect(await limitsOf([], { NODE_OPTIONS: '--max_old_space_size=300' })).toEqual([])
})

test('does not re-exec to raise the heap limit when an option refers to an open file descriptor', async () => {
  expect(await limitsOf(['--log-output', '/dev/fd/2'])).toEqual([])
})

test.for([
  { chosen: undefined, expected: '1' },
  { chosen: '4', expected: '4' },
])('musterd and its launcher share one malloc arena unless the user chose: $chosen', async ({ chosen, expected }) => {
  const env = { MALLOC_ARENA_MAX: chosen }
  const report = `data:text/javascript,process.on('exit', () => console.error(process.env.MALLOC_ARENA_MAX))`
  const musterd = startChild(NODE, ['--import', report, MUSTERD, '--version'], { env })

  const folder = await scratchDir()
  await cp(join(ROOT, 'scripts/package/musterd.sh'), join(folder, 'bin/musterd'))
  await mkdir(join(folder, 'lib'))
  await writeFile(join(folder, 'lib/node'), '#!/bin/sh\necho "$MALLOC_ARENA_MAX" >&2\n', { mode: 0o755 })
  const launcher = startChild('sh', [join(folder, 'bin/musterd')], { env })

  await Promise.all([musterd.exited, launcher.exited])
  expect([musterd.stderr.trim(), launcher.stderr.trim()]).toEqual([expected, expected])
})

test('the packaged launcher script uses the same heap percentage as musterd', () => {
  const launcher = readFileSync(join(ROOT, 'scripts/package/musterd.sh'), 'utf8')
  expect(launcher).toContain(`--max-old-space-size-percentage=${HEAP_PERCENT} `)
})

test.for([[], [`--max-old-space-size-percentage=${HEAP_PERCENT}`]])(
  "--memory-limit-bytes sets the heap size and the store's memory limit (case %#)",
  async (launcher) => {
    const [spec] = await planMembers(['m'], await scratchDir(), [`--memory-limit-bytes=${640 * 2 ** 20}`])
    const child = startChild(NODE, [...launcher, '--import', REPORT, MUSTERD, ...memberArgs(spec)])
    await child.untilOutput(/musterd is ready/)
    const metrics = await (await fetch(`http://127.0.0.1:${spec.clientPort}/metrics`)).text()
    expect(metrics).toContain(`muster_memory_limit_bytes ${640 * 2 ** 20}`)
    child.kill('SIGTERM')
    await child.exited
    // The log before the report may name other flags, such as --max-connections.
    const report = child.stderr.trimEnd().split('\n').at(-1)
    expect(report.match(/--max[^"]*/g)).toEqual(['--max-old-space-size=512', '--max-heap-size=527'])
    expect(report).toContain('malloc 1048576')
  },
)

/** Tests when a template is rendered: after changes, after failures, and never concurrently. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { KeySource } from '../../../src/agents/feeds/key-source.ts'
import { FileGroup } from '../../../src/agents/render/file-group.ts'
import { parseResource } from '../../../src/agents/render/resource.ts'
import { type JobSettings, TemplateJob } from '../../../src/agents/render/template-job.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

const LOG = { debug() {}, info() {}, warn() {}, error() {} }
const SETTINGS: JobSettings = {
  ...{ noop: false, syncOnly: false, keepStageFile: false, log: LOG },
  reloadPorts: { notifyChild: undefined, env: {} },
  host: {
    ...{ env: {}, nowMs: () => 0, utc: true },
    resolver: { addresses: () => Promise.resolve([]), services: () => Promise.resolve([]) },
  },
}

const RESOURCE = parseResource(
  'a.toml',
  '[template]\nsrc = "a"\ndest = "/nowhere/a"\nkeys = ["/a"]\nwait = "20ms:20s"',
  {
    directory: '/nowhere',
    prefix: '',
    wait: undefined,
    hasCommand: false,
  },
)

test('a change during a retry is rendered only after the retry finishes', async () => {
  const release = Promise.withResolvers<void>()
  let looks = 0
  let inside = 0
  let most = 0
  const keys: KeySource = {
    async prepare() {
      looks += 1
      inside += 1
      most = Math.max(most, inside)
      if (looks > 1) await release.promise
      inside -= 1
    },
    snapshot: () => {
      throw new Error('nobody may read it')
    },
  }
  const job = new TemplateJob(RESOURCE, SETTINGS)
  const group = new FileGroup([job], keys, SETTINGS)
  group.markChanged(job)
  await vi.advanceTimersByTimeAsync(20)
  expect(looks).toBe(1)
  await vi.advanceTimersToNextTimerAsync()
  expect(looks).toBe(2)
  group.markChanged(job)
  await vi.advanceTimersByTimeAsync(200)
  expect({ looks, most }).toEqual({ looks: 2, most: 1 })
  release.resolve()
  await vi.advanceTimersByTimeAsync(500)
  expect(looks).toBeGreaterThan(2)
  await group.stop()
})

test('a stopped file group makes no further render attempts', async () => {
  let asked = 0
  const keys: KeySource = {
    async prepare() {
      asked += 1
    },
    snapshot: () => undefined,
  }
  const job = new TemplateJob(RESOURCE, SETTINGS)
  const group = new FileGroup([job], keys, SETTINGS)
  expect(await group.attemptAll()).toBe(true)
  await group.stop()
  group.markChanged(job)
  expect(await group.attemptAll()).toBe(false)
  await vi.advanceTimersByTimeAsync(1_000)
  expect(asked).toBe(1)
})

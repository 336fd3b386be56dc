/**
 * The worst that can happen to the memory of three members: filled from all sides at once, then a snapshot onto a full store, then a restart.
 *
 * Owns: the steps and what they measure. A step that fails throws. `tests/e2e/process/memory.test.ts` runs it small, `bench/memory-limit.ts` at full size.
 */
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { finished } from 'node:stream/promises'
import { Agent, request } from 'undici'
import { HEAP_PERCENT } from '../../src/platform/supervisor/memory-limit.ts'
import { memorySharesOf } from '../../src/server/health/memory-rules.ts'
import { eventually } from './eventually.ts'
import { MemberProcess, planMembers } from './member-process.ts'

const MIB = 2 ** 20
const WRITERS = 96
const STEP_MS_MAX = 300_000
const SAMPLE_MS = 20
const BALLAST = 'x'.repeat(100_000)

export interface Shape {
  path(n: number): string
  readonly value: string
}

export const SHAPES = {
  '100 bytes': { path: (n) => `/k/${n}`, value: 'x'.repeat(100) },
  '100 KB': { path: (n) => `/k/${n}`, value: 'x'.repeat(100_000) },
  '2 MB': { path: (n) => `/k/${n}`, value: 'x'.repeat(2_000_000) },
  deep: { path: (n) => `/k/${n}${'/abcdefghijklmno'.repeat(249)}`, value: 'x' },
} as const satisfies Record<string, Shape>

export interface TrialResult {
  readonly keys: number
  readonly storeBytes: number
  readonly limitBytes: number
  /** The most that any member took in each step, without pages of files, which the system can take back. */
  readonly peakBytes: Readonly<Record<'fill' | 'snapshot' | 'restart', number>>
  /** What the members logged. */
  readonly outputs: readonly string[]
}

/** Members get the heap that they would give themselves with so much memory, and take their limits from that. */
export async function runMemoryTrial(folder: string, memoryBytes: number, shape: Shape): Promise<TrialResult> {
  const nodeArgs = [`--max-old-space-size=${Math.ceil((memoryBytes * HEAP_PERCENT) / 100 / MIB)}`]
  const specs = await planMembers(['m1', 'm2', 'm3'], folder)
  const trial = new Trial(specs.map((spec) => new MemberProcess({ ...spec, nodeArgs })))
  const sampling = setInterval(() => trial.sample(), SAMPLE_MS)
  try {
    return await trial.run(memoryBytes, shape)
  } catch (error) {
    const logs = trial.members.map(({ name, output }) => `--- ${name}\n${output.slice(-3000)}`)
    throw new Error(`the trial failed\n${logs.join('\n')}`, { cause: error })
  } finally {
    clearInterval(sampling)
    await trial.end()
  }
}

class Trial {
  readonly members: readonly MemberProcess[]
  readonly #agent = new Agent()
  #peakBytes = 0

  constructor(members: readonly MemberProcess[]) {
    this.members = members
  }

  async run(memoryBytes: number, shape: Shape): Promise<TrialResult> {
    const [first, , last] = this.members as readonly [MemberProcess, MemberProcess, MemberProcess]
    await this.#start()
    await this.#untilWritten(first, '/ballast', BALLAST)
    const keys = await this.#fill(shape)
    const digest = await this.#untilEqual()
    await this.#list(first)
    const storeBytes = await this.#metric(first, 'muster_store_memory_bytes')
    const limitBytes = await this.#metric(first, 'muster_store_memory_limit_bytes')
    const fill = this.#takePeak()

    await last.kill()
    // More than the log keeps for anybody.
    const writes = Math.ceil((5 * memorySharesOf(memoryBytes).log) / BALLAST.length)
    for (let count = 0; count < writes; count += 1) await this.#untilWritten(first, '/ballast', BALLAST)
    await this.#start()
    await eventually('a snapshot', () => last.output.includes('installed a snapshot'), STEP_MS_MAX)
    const before = await this.#untilEqual()
    assert.notEqual(before, digest)
    await Promise.all(this.members.map((member) => member.kill()))
    const snapshot = this.#takePeak()

    await this.#start()
    await this.#untilEqual()
    assert.equal(await this.#metric(last, 'muster_store_memory_bytes'), storeBytes)
    assert.match(await this.#ask(last, 'PUT', '/v2/keys/more', 'x'), /more memory/)
    assert.match(await this.#ask(last, 'DELETE', '/v2/keys/k?recursive=true'), /^200 /)
    for (const member of this.members) await this.#untilWritten(member, `/more/${member.name}`, 'x')
    const peakBytes = { fill, snapshot, restart: this.#takePeak() }
    return { keys, storeBytes, limitBytes, peakBytes, outputs: this.members.map(({ output }) => output) }
  }

  sample(): void {
    for (const { child } of this.members.filter(({ running }) => running)) {
      try {
        const kibibytes = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'latin1'))?.[1]
        this.#peakBytes = Math.max(this.#peakBytes, Number(kibibytes ?? 0) * 1024)
      } catch {
        // It has just ended, or this system has no /proc.
      }
    }
  }

  async end(): Promise<void> {
    await this.#agent.destroy()
    await Promise.all(this.members.filter(({ running }) => running).map((member) => member.kill()))
  }

  /** Writes until the store is full. Writes that timed out can cause a refusal before that. */
  async #fill({ path, value }: Shape): Promise<number> {
    let next = 0
    let stored = 0
    const write = async (member: MemberProcess): Promise<void> => {
      for (;;) {
        const answer = await this.#ask(member, 'PUT', `/v2/keys${path(next++)}?noValueOnSuccess=true`, value)
        if (answer.startsWith('201 ')) stored += 1
        else if (answer.includes('no space')) return
        else assert.match(answer, /^500 /)
      }
    }
    const { members } = this
    do await Promise.all(Array.from({ length: WRITERS }, (_, at) => write(members[at % 3] as MemberProcess)))
    while ((await this.#metric(members[0] as MemberProcess, 'muster_memory_stage')) < 2)
    return stored
  }

  async #list({ url }: MemberProcess): Promise<void> {
    const answer = await request(`${url}/v2/keys/k?recursive=true&sorted=true`, { dispatcher: this.#agent })
    assert.equal(answer.statusCode, 200)
    await finished(answer.body.resume())
  }

  async #start(): Promise<void> {
    const idle = this.members.filter(({ running }) => !running)
    for (const member of idle) member.spawn()
    await Promise.all(idle.map((member) => member.child.untilOutput(/^musterd is ready/m, STEP_MS_MAX)))
  }

  async #untilWritten(member: MemberProcess, key: string, value: string): Promise<void> {
    const write = () => this.#ask(member, 'PUT', `/v2/keys${key}?noValueOnSuccess=true`, value)
    await eventually(`a write of ${key}`, async () => /^20[01] /.test(await write()), STEP_MS_MAX)
  }

  #untilEqual(): Promise<string> {
    const digestOf = async (member: MemberProcess): Promise<string | undefined> =>
      /"digest":"([^"]+)"/.exec(await this.#ask(member, 'GET', '/muster/v1/status?digest=true'))?.[1]
    const common = async (): Promise<string | false> => {
      const [first, ...others] = await Promise.all(this.members.map(digestOf))
      return first !== undefined && others.every((other) => other === first) && first
    }
    return eventually('equal digests', common, STEP_MS_MAX)
  }

  async #metric(member: MemberProcess, name: string): Promise<number> {
    const value = new RegExp(`^${name} (.+)$`, 'm').exec(await this.#ask(member, 'GET', '/metrics'))?.[1]
    assert(value !== undefined, `there is no metric ${name}`)
    return Number(value)
  }

  async #ask({ url }: MemberProcess, method: string, path: string, value?: string): Promise<string> {
    const form = { body: `value=${value}`, headers: { 'content-type': 'application/x-www-form-urlencoded' } }
    const answer = await request(url + path, { method, dispatcher: this.#agent, ...(value !== undefined && form) })
    return `${answer.statusCode} ${await answer.body.text()}`
  }

  #takePeak(): number {
    const bytes = this.#peakBytes
    this.#peakBytes = 0
    return bytes
  }
}

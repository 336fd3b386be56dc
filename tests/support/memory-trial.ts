/**
 * A worst-case memory test for three members: fills them through all members at once, queries every route, installs a snapshot onto a full
 * store, and restarts.
 *
 * Defines the steps and their measurements. A failed step throws. `tests/e2e/process/memory.test.ts` runs it at a small size, and
 * `bench/memory-limit.ts` at full size.
 */
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { Agent, request } from 'undici'
import { memorySharesOf } from '../../src/server/health/memory-rules.ts'
import { eventually } from './eventually.ts'
import { visitEveryRoute } from './every-route.ts'
import { freePort } from './free-port.ts'
import { AS_ROOT, type Shape, type Write } from './key-shapes.ts'
import { MemberProcess, planMembers } from './member-process.ts'

const STEP_MS_MAX = 300_000
const SAMPLE_MS = 20
const BALLAST = 'x'.repeat(100_000)

export interface TrialResult {
  readonly keys: number
  readonly storeBytes: number
  readonly limitBytes: number
  /** The most that any member took in each step, without pages of files, which the system can take back. */
  readonly peakBytes: Readonly<Record<'fill' | 'routes' | 'snapshot' | 'restart', number>>
  /** Elections that nobody caused by ending the leader. */
  readonly lostTerms: number
  /** What the members logged. */
  readonly outputs: readonly string[]
}

/** Members size their heap and their limits for so much memory, as they do in a container. */
export async function runMemoryTrial(
  folder: string,
  memoryBytes: number,
  shape: Shape,
  args: readonly string[] = [],
): Promise<TrialResult> {
  const specs = await planMembers(['m1', 'm2', 'm3'], folder)
  const dnsPorts = [await freePort(), await freePort(), await freePort()]
  const argsOf = (at: number) => [
    `--listen-dns=127.0.0.1:${dnsPorts[at]}`,
    '--dns-domain=muster,skydns.local',
    '--legacy-endpoints',
    `--memory-limit-bytes=${memoryBytes}`,
    ...args,
  ]
  const trial = new Trial(
    specs.map((spec, at) => new MemberProcess({ ...spec, args: argsOf(at) })),
    dnsPorts,
  )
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
  readonly #dnsPorts: readonly number[]
  #peakBytes = 0

  constructor(members: readonly MemberProcess[], dnsPorts: readonly number[]) {
    this.#dnsPorts = dnsPorts
    this.members = members
  }

  async run(memoryBytes: number, shape: Shape): Promise<TrialResult> {
    const [first] = this.members as readonly [MemberProcess]
    await this.#start()
    await this.#untilWritten(first, '/ballast', BALLAST)
    const firstTerm = await this.#term()
    const keys = await this.#fill(shape)
    const fill = this.#takePeak()
    const leader = await this.#visitLeader()
    const last = this.members.findLast((member) => member !== leader) as MemberProcess
    const digest = await this.#untilEqual()
    const storeBytes = await this.#metric(first, 'muster_store_memory_bytes')
    const limitBytes = await this.#metric(first, 'muster_store_memory_limit_bytes')
    const routes = this.#takePeak()

    await last.kill()
    // More than the log keeps for anybody.
    const writes = Math.ceil((5 * memorySharesOf(memoryBytes).log) / BALLAST.length)
    for (let count = 0; count < writes; count += 1) await this.#untilWritten(leader, '/ballast', BALLAST)
    await this.#start()
    await eventually('a snapshot', () => last.output.includes('installed a snapshot'), STEP_MS_MAX)
    const before = await this.#untilEqual()
    assert.notEqual(before, digest)
    let lostTerms = (await this.#term()) - firstTerm
    await Promise.all(this.members.map((member) => member.kill()))
    const snapshot = this.#takePeak()

    await this.#start()
    await this.#untilEqual()
    assert.equal(await this.#metric(last, 'muster_store_memory_bytes'), storeBytes)
    assert.match(await this.#ask(last, 'PUT', '/v2/keys/more', 'x'), /more memory/)
    const restartedTerm = await this.#term()
    await this.#visitLeader()
    for (const top of ['k', 'services', 'skydns'])
      assert.match(await this.#ask(last, 'DELETE', `/v2/keys/${top}?recursive=true`), /^(200|404) /)
    for (const member of this.members) await this.#untilWritten(member, `/more/${member.name}`, 'x')
    lostTerms += (await this.#term()) - restartedTerm
    const peakBytes = { fill, routes, snapshot, restart: this.#takePeak() }
    return { keys, storeBytes, limitBytes, peakBytes, lostTerms, outputs: this.members.map(({ output }) => output) }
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
  async #fill({ write, first = [], writers }: Shape): Promise<number> {
    const [one] = this.members as readonly [MemberProcess]
    for (const series of first)
      for (let n = 0; n < series.count; n += 1) {
        const answer = await this.#send(one, series.write(n))
        if (/^413 /.test(answer)) break
        assert.match(answer, /^20[01] /)
      }
    let next = 0
    let stored = 0
    const work = async (member: MemberProcess): Promise<void> => {
      for (;;) {
        const request = write(next++)
        const answer = await this.#send(member, request)
        if (/^20[01] /.test(answer)) stored += request.keys ?? 1
        else if (answer.includes('no space')) return
        else assert.match(answer, /^500 /)
      }
    }
    const { members } = this
    do await Promise.all(Array.from({ length: writers }, (_, at) => work(members[at % 3] as MemberProcess)))
    while ((await this.#metric(one, 'muster_memory_stage')) < 2)
    return stored
  }

  /** The leader, so that a stall would cost a term. */
  async #visitLeader(): Promise<MemberProcess> {
    const leads = (member: MemberProcess) => this.#metric(member, 'etcd_server_is_leader')
    const leader = await eventually('a leader', async () => {
      const flags = await Promise.all(this.members.map(leads))
      return this.members[flags.indexOf(1)]
    })
    await visitEveryRoute(leader.url, this.#dnsPorts[this.members.indexOf(leader)] as number, this.#agent)
    return leader
  }

  async #term(): Promise<number> {
    const terms = this.members.map(async ({ url }) => {
      const { headers, body } = await request(`${url}/v2/keys/ballast?quorum=true`, { dispatcher: this.#agent })
      await body.dump()
      return Number(headers['x-raft-term'])
    })
    return Math.max(...(await Promise.all(terms)))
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
      // One after the other, since the members share the cores of one machine.
      const digests = new Set<string | undefined>()
      for (const member of this.members) digests.add(await digestOf(member))
      return digests.size === 1 && ([...digests][0] ?? false)
    }
    return eventually('equal digests', common, STEP_MS_MAX)
  }

  async #metric(member: MemberProcess, name: string): Promise<number> {
    const value = new RegExp(`^${name} (.+)$`, 'm').exec(await this.#ask(member, 'GET', '/metrics'))?.[1]
    assert(value !== undefined, `there is no metric ${name}`)
    return Number(value)
  }

  #ask(member: MemberProcess, method: string, path: string, value?: string): Promise<string> {
    return this.#send(member, { method, path, body: value === undefined ? undefined : `value=${value}` })
  }

  async #send({ url }: MemberProcess, { method, path, body }: Write): Promise<string> {
    const type = body?.startsWith('{') ? 'application/json' : 'application/x-www-form-urlencoded'
    const headers = { 'content-type': type, authorization: AS_ROOT }
    const answer = await request(url + path, { method, body, headers, dispatcher: this.#agent })
    return `${answer.statusCode} ${await answer.body.text()}`
  }

  #takePeak(): number {
    const bytes = this.#peakBytes
    this.#peakBytes = 0
    return bytes
  }
}

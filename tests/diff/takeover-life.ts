/**
 * Drives a real etcd cluster of one or two members through the steps of a plan.
 *
 * Owns: the etcd processes and the requests for each step. Most responses are ignored, because a step that etcd rejects is still part of
 * the test. Asserts nothing.
 */
import { join } from 'node:path'
import type { MemberJson } from '../../src/api.ts'
import { Child } from '../support/child.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import type { TakeoverPlan, TakeoverStep } from './takeover-plan.ts'

/** Another version of etcd may be named, to see by hand that its data are taken over too. */
export const ETCD = process.env['TAKEOVER_ETCD'] ?? 'etcd'
export const AS_ROOT = { Authorization: `Basic ${Buffer.from('root:secret').toString('base64')}` }
const WRITERS = 4
const WRITES_BEFORE_KILL = 10
const ANSWER_MS_MAX = 20_000
/** etcd drops a change of members that closely follows another. Without a deadline its API 3 then never answers. */
const WITH_DEADLINE = { 'Grpc-Timeout': '10S' }

export interface Place {
  readonly name: string
  readonly url: string
  readonly peerUrl: string
}

export interface Places {
  readonly first: Place
  readonly second: Place
  /** Peer URLs of members that never start. */
  readonly unused: Readonly<Record<'one' | 'two' | 'three', string>>
}

/** Ports are claimed for good, so one life after the other uses the same. */
export async function choosePlaces(): Promise<Places> {
  const url = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`
  const place = async (name: string): Promise<Place> => ({ name, url: await url(), peerUrl: await url() })
  const unused = { one: await url(), two: await url(), three: await url() }
  return { first: await place('first'), second: await place('second'), unused }
}

export interface EtcdMember extends Place {
  readonly dataDir: string
  /** Empty: none of its own. */
  readonly walDir: string
  process?: Child
}

interface NodeJson {
  readonly key: string
  readonly modifiedIndex: number
  readonly nodes?: readonly NodeJson[]
}

interface Answer {
  readonly ok: boolean
  readonly body: {
    readonly node?: NodeJson
    readonly members?: readonly MemberJson[]
    readonly member?: { readonly ID: string }
  }
}

export class EtcdLife {
  readonly first: EtcdMember
  /** A second member that runs. */
  second: (EtcdMember & { readonly id: string; votes: boolean }) | undefined
  /** Indexes of events that a watch of the root sees. */
  readonly eventIndexes: number[] = []
  readonly #plan: TakeoverPlan
  readonly #places: Places
  readonly #folder: string
  readonly #count: (what: string) => void
  #removedId = 'dead'
  #joins = 0

  /** @param count Hears of what happened, to show that the steps do something. */
  constructor(plan: TakeoverPlan, places: Places, folder: string, count: (what: string) => void) {
    this.#plan = plan
    this.#places = places
    this.#folder = folder
    this.#count = count
    this.first = this.#memberAt(places.first, 'first')
  }

  get running(): readonly EtcdMember[] {
    return this.second === undefined ? [this.first] : [this.first, this.second]
  }

  async start(...flags: readonly string[]): Promise<void> {
    for (const member of this.running) this.#spawn(member, flags)
    await this.#serves(this.running)
  }

  async stop(how: TakeoverPlan['end']): Promise<void> {
    let [written, isOver] = [0, false]
    const write = async (): Promise<void> => {
      for (; !isOver; written += 1) await this.#keys('POST', 'queue', { value: 'late' }).catch(() => {})
    }
    const writers = how === 'killWhileWriting' ? Array.from({ length: WRITERS }, write) : []
    if (writers.length > 0) await eventually('some writes', () => written >= WRITES_BEFORE_KILL)
    // A leader of two that is asked to stop would first wait for the other one to take its place.
    const signal = how === 'stop' && this.second === undefined ? 'SIGTERM' : 'SIGKILL'
    for (const { process } of this.running) process?.kill(signal)
    isOver = true
    await Promise.all([...writers, ...this.running.map(({ process }) => process?.exited)])
  }

  /** Waits until the first member has applied all that was asked for. */
  async settle(): Promise<void> {
    await eventually('etcd to have a majority', async () => (await this.#keys('GET', '?quorum=true')).ok)
  }

  async take(step: TakeoverStep): Promise<void> {
    const answer = await this.#take(step)
    this.#count(answer?.ok === false ? `${step.kind} refused` : step.kind)
  }

  async #take(step: TakeoverStep): Promise<Answer | undefined> {
    switch (step.kind) {
      case 'put': {
        const form = { ...(step.shape === '' ? { value: step.value } : {}), ...ttlOf(step) }
        return this.#change('PUT', step.path, `${step.condition}&${step.shape}`, form)
      }
      case 'delete':
        return this.#change('DELETE', step.path, step.condition)
      case 'enqueue':
        return this.#change('POST', 'queue', '', { value: step.value, ...ttlOf(step) })
      case 'dequeue': {
        const head = (await this.#keys('GET', 'queue?sorted=true')).body.node?.nodes?.[0]
        return this.#change('DELETE', head?.key.slice(1) ?? 'queue/none', '')
      }
      case 'expire':
        await this.#keys('PUT', `short/${step.path}`, { value: 'soon gone', ttl: '1' })
        await this.#keys('PUT', 'short?prevExist=true&dir=true', { ttl: '1' })
        await eventually('a key to expire', async () => !(await this.#keys('GET', 'short')).ok)
        return undefined
      case 'addLearner':
        return this.#ask('POST', '/v3/cluster/member/add', { peerURLs: [this.#peerUrl(step.peer)], isLearner: true })
      case 'addRefused':
        return this.#ask('POST', '/v2/members', { peerURLs: [this.first.peerUrl] })
      case 'update': {
        const id = await this.#idOf(step.target)
        const peerURLs = [id === this.second?.id ? this.second.peerUrl : this.#peerUrl(step.peer)]
        return this.#ask('PUT', `/v2/members/${id}`, { peerURLs })
      }
      case 'remove':
        return this.#remove(await this.#idOf(step.target))
      case 'promoteRefused':
        return this.second === undefined ? this.#promote(await this.#idOf(step.target)) : { ok: false, body: {} }
      case 'join':
        return this.#join(step.isPromoted)
      case 'loseMajority':
        return this.#loseMajority()
      case 'user':
      case 'role':
        return this.#account(step)
      case 'auth':
        // With the role `guest`, which etcd makes, keys need no password, whose check is slow.
        if (step.isEnabled) await this.#ask('PUT', '/v2/auth/users/root', { user: 'root', password: 'secret' })
        return this.#ask(step.isEnabled ? 'PUT' : 'DELETE', '/v2/auth/enable')
      case 'api3':
        return this.#api3(step.what)
      case 'restart':
        await this.stop(step.how)
        await this.start()
        return undefined
    }
  }

  async #change(method: string, path: string, query: string, form?: Record<string, string>): Promise<Answer> {
    const current = query.includes('current') ? (await this.#keys('GET', path)).body.node?.modifiedIndex : undefined
    const answer = await this.#keys(method, `${path}?${query.replace('current', `${current ?? 1}`)}`, form)
    const index = answer.body.node?.modifiedIndex
    if (index !== undefined && !query.includes('refresh') && !path.includes('_')) this.eventIndexes.push(index)
    return answer
  }

  async #remove(id: string): Promise<Answer> {
    const answer = await this.#ask('DELETE', `/v2/members/${id}`)
    if (answer.ok) this.#removedId = id
    if (id === this.second?.id) {
      // A leader that removes itself may be gone before it answers.
      await eventually('the second member to be removed', async () => {
        await this.settle()
        const isThere = (await this.#others()).includes(id)
        if (isThere) await this.#ask('DELETE', `/v2/members/${id}`)
        return !isThere
      })
      await this.second.process?.end()
      this.second = undefined
    }
    return answer
  }

  #promote(id: string): Promise<Answer> {
    return this.#ask('POST', '/v3/cluster/member/promote', { ID: BigInt(`0x${id}`).toString() })
  }

  /** A learner that really starts, and may be promoted. */
  async #join(isPromoted: boolean): Promise<Answer> {
    for (const id of await this.#others()) await this.#remove(id)
    const place = this.#places.second
    const added = await this.#ask('POST', '/v3/cluster/member/add', { peerURLs: [place.peerUrl], isLearner: true })
    if (added.body.member === undefined) return added
    const id = BigInt(added.body.member.ID).toString(16)
    this.#joins += 1
    this.second = { ...this.#memberAt(place, `second${this.#joins}`), id, votes: false }
    this.#spawn(this.second, ['--initial-cluster-state=existing'])
    await this.#serves([this.second])
    if (isPromoted) {
      await eventually('the learner to be promoted', async () => (await this.#promote(id)).ok)
      this.second.votes = true
      this.#count('promoted')
    }
    return added
  }

  /** A member that votes is added and never starts, so the operator has to force a new cluster. */
  async #loseMajority(): Promise<Answer> {
    for (const id of await this.#others()) await this.#remove(id)
    const added = await this.#ask('POST', '/v2/members', { peerURLs: [this.#places.unused.one] })
    await this.stop('stop')
    await this.start('--force-new-cluster')
    return added
  }

  #account({ kind, name, change }: Extract<TakeoverStep, { kind: 'user' | 'role' }>): Promise<Answer> {
    const path = `/v2/auth/${kind}s/${name}`
    if (change === 'delete') return this.#ask('DELETE', path)
    const user = change === 'create' ? { password: name } : { [change]: ['reader'] }
    const role = { [change === 'create' ? 'permissions' : 'grant']: { kv: { read: [`/${change}/*`], write: [] } } }
    return this.#ask('PUT', path, { [kind]: name, ...(kind === 'user' ? user : role) })
  }

  async #api3(what: Extract<TakeoverStep, { kind: 'api3' }>['what']): Promise<Answer> {
    const key = btoa('key')
    if (what === 'alarms') return this.#ask('POST', '/v3/maintenance/alarm', { action: 'GET' })
    if (what === 'lease') return this.#ask('POST', '/v3/lease/grant', { TTL: 3600 })
    if (what === 'deleteNothing') return this.#ask('POST', '/v3/kv/deleterange', { key })
    await this.#ask('POST', '/v3/kv/put', { key, value: key })
    const deleted = await this.#ask('POST', '/v3/kv/deleterange', { key })
    // That writes the database. Until then a takeover is rightly in doubt.
    for (const { url } of this.running) await this.#ask('POST', '/v3/maintenance/defragment', {}, url)
    return deleted
  }

  async #others(): Promise<readonly string[]> {
    const { members = [] } = (await this.#ask('GET', '/v2/members')).body
    return members.filter(({ name }) => name !== this.first.name).map(({ id }) => id)
  }

  async #idOf(target: 'other' | 'removed' | 'unknown'): Promise<string> {
    if (target === 'other') return (await this.#others())[0] ?? 'beef'
    return target === 'removed' ? this.#removedId : 'beef'
  }

  #peerUrl(peer: 'own' | keyof Places['unused']): string {
    return peer === 'own' ? this.first.peerUrl : this.#places.unused[peer]
  }

  #keys(method: string, target: string, form?: Record<string, string>): Promise<Answer> {
    const body = form === undefined ? null : new URLSearchParams(form)
    return answerOf(`${this.first.url}/v2/keys/${target}`, { method, body })
  }

  #ask(method: string, path: string, json?: object, url = this.first.url): Promise<Answer> {
    const headers = { 'Content-Type': 'application/json', ...(path.startsWith('/v2') ? AS_ROOT : WITH_DEADLINE) }
    return answerOf(`${url}${path}`, { method, headers, body: json === undefined ? null : JSON.stringify(json) })
  }

  #memberAt(place: Place, folder: string): EtcdMember {
    const dataDir = join(this.#folder, folder)
    return { ...place, dataDir, walDir: this.#plan.hasWalDir ? `${dataDir}-wal` : '' }
  }

  #spawn(member: EtcdMember, flags: readonly string[]): void {
    const cluster = this.running.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
    const words = [
      ...[`--name=${member.name}`, `--data-dir=${member.dataDir}`, `--wal-dir=${member.walDir}`],
      ...[`--listen-client-urls=${member.url}`, `--advertise-client-urls=${member.url}`],
      ...[`--listen-peer-urls=${member.peerUrl}`, `--initial-advertise-peer-urls=${member.peerUrl}`],
      ...[`--initial-cluster=${cluster}`, `--snapshot-count=${this.#plan.snapshotCount}`],
      ...['--heartbeat-interval=20', '--election-timeout=200', '--strict-reconfig-check=false'],
    ]
    member.process = new Child(ETCD, [...words, ...flags], { env: { ETCD_ENABLE_V2: 'true' } })
  }

  /** etcd serves only after it has published its attributes. The version comes on its own, and takes an index too. */
  async #serves(members: readonly EtcdMember[]): Promise<void> {
    for (const { url, name, process } of members) {
      await eventually(`etcd ${name} to serve`, async () => {
        if (process?.exit !== undefined) return true
        const answer = await fetch(`${url}/version`, { signal: AbortSignal.timeout(ANSWER_MS_MAX) })
        return /"etcdserver":"(\d+\.\d+)\.\d+","etcdcluster":"\1\./.test(await answer.text())
      })
      if (process?.exit !== undefined) throw new Error(`etcd ${name} has ended:\n${process.stderr.slice(-3000)}`)
    }
    await this.settle()
  }
}

function ttlOf({ ttl }: { readonly ttl: string | undefined }): Record<string, string> {
  return ttl === undefined ? {} : { ttl }
}

async function answerOf(url: string, request: RequestInit): Promise<Answer> {
  const answer = await fetch(url, { ...request, signal: AbortSignal.timeout(ANSWER_MS_MAX) })
  const text = await answer.text()
  return { ok: answer.ok, body: text.startsWith('{') ? (JSON.parse(text) as Answer['body']) : {} }
}

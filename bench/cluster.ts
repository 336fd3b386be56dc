/**
 * Runs a cluster of one contender on loopback, with three members by default. Members start on free ports with empty data directories, and
 * can be stopped, killed and restarted. workspace.ts ensures that no process outlives the run.
 */
import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../tests/support/free-port.ts'
import type { Contender, MemberOptions, Probes } from './contenders.ts'
import { getText, put } from './requests.ts'
import { signalGroup, type Workspace, waitForExit } from './workspace.ts'

const MEMBERS = 3
/** Timeouts for every member to accept a write after the start, and for a member to exit. */
const START_MS_MAX = 30_000
const STOP_MS_MAX = 10_000
const POLL_MS = 20

const V2_PROBES: Probes = {
  isServing: async (url) => [200, 201].includes(await put(`${url}/v2/keys/bench-ready`, 'yes')),
  isLeader: async (url, token) => (await getText(`${url}/v2/stats/self`, token)).text.includes('"StateLeader"'),
  write: (url, key, value, dispatcher) => put(`${url}/v2/keys${key}`, value, undefined, dispatcher),
}

/** One member of a running cluster. */
export interface BenchMember {
  readonly options: MemberOptions
  readonly clientUrl: string
  readonly pid: number
  /** What the member wrote to standard error so far. */
  errorOutput(): string
}

class MemberProcess implements BenchMember {
  readonly options: MemberOptions
  readonly #contender: Contender
  readonly #workspace: Workspace
  readonly #nodeArgs: readonly string[]
  readonly #errorFile: string
  #child: ChildProcess

  constructor(
    contender: Contender,
    workspace: Workspace,
    folder: string,
    options: MemberOptions,
    nodeArgs: readonly string[],
  ) {
    this.options = options
    this.#contender = contender
    this.#workspace = workspace
    this.#nodeArgs = nodeArgs
    this.#errorFile = join(folder, `${options.name}.log`)
    this.#child = this.#spawn()
  }

  get clientUrl(): string {
    return this.options.clientUrl
  }

  get pid(): number {
    const { pid } = this.#child
    if (pid === undefined) throw new Error(`${this.#contender.label} could not be started`)
    return pid
  }

  get isRunning(): boolean {
    return this.#child.pid !== undefined && this.#child.exitCode === null && this.#child.signalCode === null
  }

  errorOutput(): string {
    return readFileSync(this.#errorFile, 'utf8')
  }

  start(): void {
    this.#child = this.#spawn()
  }

  async terminate(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (!this.isRunning) return
    signalGroup(this.pid, signal)
    const killTimer = setTimeout(() => signalGroup(this.pid, 'SIGKILL'), STOP_MS_MAX)
    await waitForExit(this.#child)
    clearTimeout(killTimer)
  }

  #spawn(): ChildProcess {
    const { file, args } = this.#contender.command(this.options, this.#nodeArgs)
    const child = this.#workspace.spawn(file, args, { output: 'drop', errorFile: this.#errorFile })
    child.on('error', () => undefined)
    return child
  }
}

/** A running cluster. */
export class BenchCluster {
  readonly contender: Contender
  /** The token used to query for the leader when auth is enabled. */
  token: string | undefined
  readonly probes: Probes
  readonly #members: readonly MemberProcess[]

  private constructor(contender: Contender, members: readonly MemberProcess[]) {
    this.contender = contender
    this.#members = members
    this.probes = contender.probes ?? V2_PROBES
  }

  /**
   * Starts `count` members and waits until each has accepted a write.
   *
   * @throws Error with the end of a member's error output, if the start times out or a member exits.
   */
  static async start(
    contender: Contender,
    workspace: Workspace,
    nodeArgs: readonly string[] = [],
    count = MEMBERS,
  ): Promise<BenchCluster> {
    const folder = workspace.createFolder('cluster')
    const ports = await Promise.all(Array.from({ length: count * 2 }, freePort))
    const url = (at: number) => `http://127.0.0.1:${ports[at]}`
    const names = Array.from({ length: count }, (_, at) => `m${at + 1}`)
    const initialCluster = names.map((name, at) => `${name}=${url(count + at)}`).join(',')
    const members = names.map((name, at) => {
      const options = {
        name,
        dataDir: join(folder, name),
        clientUrl: url(at),
        peerUrl: url(count + at),
        initialCluster,
      }
      return new MemberProcess(contender, workspace, folder, options, nodeArgs)
    })
    const cluster = new BenchCluster(contender, members)
    try {
      await cluster.waitUntilServing()
    } catch (error) {
      await cluster.stop()
      throw error
    }
    return cluster
  }

  get members(): readonly BenchMember[] {
    return this.#members
  }

  get pids(): readonly number[] {
    return this.#members.map((member) => member.pid)
  }

  /** Returns the member that reports itself as leader. Waits if an election is in progress. */
  async leader(): Promise<BenchMember> {
    const deadline = Date.now() + START_MS_MAX
    while (Date.now() < deadline) {
      const answers = await Promise.all(
        this.#members.map(({ clientUrl }) => this.probes.isLeader(clientUrl, this.token).catch(() => false)),
      )
      const leaders = this.#members.filter((_, at) => answers[at])
      const [leader] = leaders
      if (leader !== undefined && leaders.length === 1) return leader
      await sleep(POLL_MS)
    }
    throw new Error(`${this.contender.label} has no leader after ${START_MS_MAX} ms`)
  }

  /** The members other than the leader. */
  async followers(): Promise<readonly BenchMember[]> {
    const leader = await this.leader()
    return this.#members.filter((member) => member !== leader)
  }

  /** Waits until every member has accepted a write. */
  async waitUntilServing(): Promise<void> {
    const deadline = Date.now() + START_MS_MAX
    for (const member of this.#members) {
      while (!(await this.probes.isServing(member.clientUrl).catch(() => false))) {
        if (!member.isRunning) throw new Error(`${member.options.name} ended: ${member.errorOutput().slice(-2000)}`)
        if (Date.now() > deadline) {
          throw new Error(`${member.options.name} accepts no writes: ${member.errorOutput().slice(-2000)}`)
        }
        await sleep(POLL_MS)
      }
    }
    await this.leader()
  }

  /** Sends a signal to one member and waits until its process has exited. */
  async terminate(member: BenchMember, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    await this.#processOf(member).terminate(signal)
  }

  /** Restarts a stopped member with its existing data. Does not wait until it serves requests. */
  restart(member: BenchMember): void {
    this.#processOf(member).start()
  }

  /** Kills all members. Their data is temporary, and a graceful shutdown is not being measured. */
  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.terminate('SIGKILL')))
  }

  #processOf(member: BenchMember): MemberProcess {
    const found = this.#members.find((one) => one === member)
    if (found === undefined) throw new Error(`${member.options.name} is no member of this cluster`)
    return found
  }
}

/**
 * A single member on a real data directory, without network ports: the disk, the replica and the scrub of a server.
 *
 * Starts and stops the member, and exposes its state. Its limits are so small that a few writes create every kind of file.
 * `random-damage.ts` corrupts the files, and the tests check the result.
 */
import { Database } from '../../src/disk/database.ts'
import { serverConfig } from '../../src/entry/server-settings.ts'
import type { Disk, StoredMemberState } from '../../src/replica/disk.ts'
import { Driver } from '../../src/replica/driver.ts'
import { NO_INCARNATION, singleMemberBindings } from '../../src/replica/membership/binding-table.ts'
import { Replica } from '../../src/replica/replica.ts'
import type { ReplicaWriteResult } from '../../src/replica/requests/waiters.ts'
import { bindingMetadata, saveState } from '../../src/replica/saving/save-state.ts'
import { bootstrapState } from '../../src/replica/start/bootstrap.ts'
import { systemClock } from '../../src/server/clock.ts'
import { Scrub } from '../../src/server/health/scrub.ts'
import { replicaSettings } from '../../src/server/start/settings.ts'
import type { Command } from '../../src/store/commands/command.ts'
import type { Event } from '../../src/store/events/event.ts'
import { HISTORY_LIMITS_DEFAULT, type StoreOptions } from '../../src/store/options.ts'
import { receiveSnapshot } from '../../src/store/saving/snapshot.ts'
import { captureNodes } from '../../src/store/saving/state-capture.ts'
import type { StateMachine } from '../../src/store/state-machine.ts'
import { RecordedLog } from './peer-members.ts'
import { command } from './store-rig.ts'

/** Numbers from 0 up to, but not including, 1, that a seed decides. */
export type Random = () => number

export function seeded(seed: number): Random {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

export function below(random: Random, end: number): number {
  return Math.floor(random() * end)
}

/** Text that does not compress, so that it stands in the files as it is. */
export function noise(random: Random, length: number): string {
  const bytes = Buffer.alloc(length).map(() => below(random, 256))
  return Buffer.from(bytes).toString('base64url').slice(0, length)
}

export interface Bounds {
  readonly segmentBytes: number
  /** Entries from one checkpoint to the next. */
  readonly checkpointEntries: number
  /** Entries that the log keeps. */
  readonly logEntries: number
}

const BOUNDS: Bounds = { segmentBytes: 8 * 1024, checkpointEntries: 40, logEntries: 10_000 }
const CONFIG = serverConfig({}, 'unused', { client: 1, peer: 2 })

/** Every node of the users with its indexes, and the index of the store. */
export function contentOf(store: StateMachine): readonly string[] {
  const nodes = [...captureNodes(store.tree)].filter(([path]) => path.startsWith('/'))
  const lines = nodes.map(([path, node]) => `${path} ${node?.createdIndex} ${node?.modifiedIndex} ${node?.value}`)
  return [...lines.sort(), `index ${store.storeIndex}`]
}

/** The keys of the users with their values. */
export function valuesOf(store: StateMachine): ReadonlyMap<string, string> {
  const values = new Map<string, string>()
  for (const [path, node] of captureNodes(store.tree)) {
    if (path.startsWith('/') && node?.value !== undefined) values.set(path, node.value)
  }
  return values
}

export class LoneMember {
  readonly disk: Database
  readonly log: RecordedLog
  readonly replica: Replica
  readonly scrub: Scrub
  /** Those of the writes of this life. */
  readonly events: Event[] = []
  readonly #driver: Driver
  #isKilled = false
  #fatal: Error | undefined
  #ending: Promise<void> | undefined
  #passEnded = (): void => {}

  private constructor(
    disk: Database,
    log: RecordedLog,
    state: StoredMemberState,
    options: StoreOptions,
    bounds: Bounds,
  ) {
    this.disk = disk
    this.log = log
    const alive = (): Disk => {
      if (this.#isKilled) throw new Error('killed')
      return disk
    }
    const driver = new Driver({
      disk: {
        get metadata() {
          return disk.metadata
        },
        write: (write, sync) => alive().write(write, sync),
        checkpoint: (checkpoint) => alive().checkpoint(checkpoint),
        stage: (keepsHistory) => disk.stage(keepsHistory),
        pinHistory: () => disk.pinHistory(),
        rotateLog: () => disk.rotateLog(),
      },
      tickMs: 20,
      storeOptions: options,
      onFatal: (error) => {
        if (!this.#isKilled) this.#fatal = error
        this.replica.stop()
      },
    })
    const settings = replicaSettings(CONFIG, state.raft.identity.memberId, Number.POSITIVE_INFINITY, 2 ** 32)
    const replica = new Replica({
      settings: {
        ...settings,
        log: { ...settings.log, entriesMax: bounds.logEntries },
        checkpoint: { ...settings.checkpoint, entries: bounds.checkpointEntries },
        // A busy machine must not end its office, or a request.
        ...{ electionTimeoutMs: 600_000, requestTimeoutMs: 600_000 },
      },
      ...{ restored: state.raft, store: state.store, bindings: rosterOf(state) },
      transport: { send: () => {}, setRemotes: () => {} },
      ...{ clock: systemClock, log, firstSeq: systemClock.wallMs() * 100, wake: driver.wake },
    })
    const alarms: Pick<Replica['alarms'], 'raise' | 'clear'> = {
      raise: (code, text) => {
        replica.alarms.raise(code, text)
        this.#passEnded()
      },
      clear: (code) => {
        replica.alarms.clear(code)
        this.#passEnded()
      },
    }
    const pace = { intervalMs: 3_600_000, bytesPerSecond: Number.POSITIVE_INFINITY }
    this.scrub = new Scrub({ disk, driver, replica: { alarms, store: state.store }, log, schedule: pace })
    this.replica = replica
    this.#driver = driver
  }

  /**
   * Resolves when all of the log is applied. A directory without data is founded.
   *
   * @throws StoreError as a start does.
   */
  static async start(directory: string, given: Partial<Bounds> = {}): Promise<LoneMember> {
    const bounds = { ...BOUNDS, ...given }
    const log = new RecordedLog()
    const disk = await Database.open(directory, { log, segmentBytes: bounds.segmentBytes })
    const options = { history: { ...HISTORY_LIMITS_DEFAULT, memoryEventsMax: 16 }, historyReader: disk }
    let member: LoneMember
    try {
      member = new LoneMember(disk, log, (await disk.load(options)) ?? (await found(disk, options)), options, bounds)
    } catch (error) {
      await disk.close()
      throw error
    }
    member.#driver.start(member.replica)
    member.scrub.start()
    const refused = await new Promise((done) => member.replica.quorumRead(done))
    if (refused !== undefined)
      throw new Error(`it does not serve: ${JSON.stringify(refused)}`, { cause: member.#fatal })
    return member
  }

  get store(): StateMachine {
    return this.replica.store
  }

  /** Writes that must succeed. Those of one call share a record of the log. */
  async do(...commands: readonly Command[]): Promise<void> {
    const asked = commands.map((one) => new Promise<ReplicaWriteResult>((done) => this.replica.write(one, done)))
    for (const answer of await Promise.all(asked)) {
      if (!answer.ok) throw this.#fatal ?? new Error(`refused: ${JSON.stringify(answer)}`)
      this.events.push(answer.event)
    }
  }

  /** So many records, each of a few writes: new keys, keys that are written again, and deletions. */
  async work(records: number, valueBytes: number, random: Random): Promise<void> {
    for (let record = 0; record < records; record += 1) {
      const key = (): string => `/keys/${below(random, 5)}/${below(random, 20)}`
      const value = (): string => noise(random, 1 + below(random, valueBytes))
      const third = key()
      const last = random() < 0.5 ? command.remove(third) : command.set(key(), value())
      await this.do(command.set(key(), value()), command.post('/queue', value()), command.set(third, value()), last)
    }
  }

  /** Resolves when a checkpoint holds all that was written. */
  checkpoint(): Promise<void> {
    return new Promise((done) => this.replica.requestCheckpoint(done))
  }

  /** Resolves when a pass of the scrub has ended, with its repairs. */
  async pass(): Promise<void> {
    const ended = new Promise<void>((done) => {
      this.#passEnded = done
    })
    this.scrub.runNow()
    await ended
    if (this.#fatal !== undefined) throw this.#fatal
  }

  /** What another member makes of a snapshot of this one. */
  async snapshot(): Promise<StateMachine> {
    return receiveSnapshot((await this.#driver.openStateView()).chunks, { add: async () => {} })
  }

  /** Ends without a last checkpoint. */
  kill(): Promise<void> {
    this.#isKilled = true
    return this.stop()
  }

  stop(): Promise<void> {
    this.#ending ??= this.#end()
    return this.#ending
  }

  /** A turn that failed was told to whoever waited for it. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.kill().catch(() => {})
  }

  async #end(): Promise<void> {
    await this.#driver.stop()
    await this.scrub.stop()
    await this.disk.close()
    if (this.#fatal !== undefined) throw this.#fatal
  }
}

function rosterOf({ raft }: StoredMemberState) {
  return singleMemberBindings(NO_INCARNATION, raft.identity.memberId, 'd15c')
}

async function found(disk: Database, options: StoreOptions): Promise<StoredMemberState> {
  const state = bootstrapState([{ name: 'default', peerUrls: ['http://127.0.0.1:2'] }], 'default', 'test', options)
  await saveState(disk, state, bindingMetadata(rosterOf(state)))
  return state
}

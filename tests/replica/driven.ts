/** A single replica with its driver, using the real storage layer on in-memory files. A test can block syncs or make them fail. */
import assert from 'node:assert'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { Driver } from '../../src/replica/driver.ts'
import type { ReplicaParts, ReplicaSettings } from '../../src/replica/parts.ts'
import type { ReplicaWriteResult } from '../../src/replica/requests/waiters.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import { StoreError } from '../../src/store/errors.ts'
import { MemoryFiles } from '../support/memory-files.ts'
import { makeReplica, makeSettings, setCommand } from './builders.ts'

class Syncs {
  #held: (() => void)[] | undefined
  #failure: string | undefined

  get heldCount(): number {
    return this.#held?.length ?? 0
  }

  hold(): void {
    this.#held = []
  }

  letGo(): void {
    const held = this.#held ?? []
    this.#held = undefined
    for (const go of held) go()
  }

  fail(reason: string): void {
    this.#failure = reason
  }

  async sync(land: () => void): Promise<void> {
    const held = this.#held
    if (held !== undefined) await new Promise<void>((resolve) => held.push(resolve))
    if (this.#failure !== undefined) throw new StoreError('MUSTER_DISK_FAILED', this.#failure)
    land()
  }
}

export async function startDriven(changed: Partial<ReplicaSettings> = {}, more: Partial<ReplicaParts> = {}) {
  const files = new MemoryFiles()
  const [log, checkpoints] = [new Syncs(), new Syncs()]
  const disk = await files.open({ sync: (land, path) => (path.startsWith('wal') ? log : checkpoints).sync(land) })
  await disk.load()
  const { fresh } = makeReplica()
  await saveState(disk, fresh)
  const { promise: failed, resolve: onFatal } = Promise.withResolvers<Error>()
  const driver = new Driver({ disk, tickMs: 10, storeOptions: {}, onFatal })
  const settings = makeSettings(fresh.raft.identity.memberId, changed)
  const { replica } = makeReplica(['a'], { settings, store: fresh.store, wake: driver.wake, ...more })
  onTestFinished(() => {
    log.letGo()
    checkpoints.letGo()
    return driver.stop()
  })
  driver.start(replica)
  const write = (path: string) => new Promise<ReplicaWriteResult>((resolve) => replica.write(setCommand(path), resolve))
  /** What a start would read after a power cut in this moment. */
  const restart = async (): Promise<StoredMemberState> => {
    const state = await (await new MemoryFiles().copyFrom(files).open()).load()
    assert(state !== undefined, 'a state was saved')
    return state
  }
  return { driver, files, log, checkpoints, replica, failed, write, restart }
}

export async function until(holds: () => boolean): Promise<void> {
  for (let pass = 0; !holds(); pass++) {
    if (pass > 10_000) throw new Error('it does not come')
    await nextTurn()
  }
}

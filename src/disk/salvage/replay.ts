/**
 * Replays the entries after a checkpoint, even though some entries or keys are lost.
 *
 * Each write gets its original store index and outcome if the log recorded them (`replica/saving/index-steps.ts`). Keys for which they are
 * unknown are reported as doubtful.
 */
import { crc32 } from 'node:zlib'
import { type Entry, EntryKind } from '../../raft/types.ts'
import type { IndexStep } from '../../replica/saving/index-steps.ts'
import { commandOfChange } from '../../replica/start/force-new-cluster.ts'
import { type Command, type KeyCommand, keyChangesOf } from '../../store/commands/command.ts'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import { isRejectedByFence } from '../../store/commands/fence.ts'
import { StoreError } from '../../store/errors.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { KeyWrites } from '../../store/writes/key-writes.ts'
import type { SalvageableData } from './salvageable-data.ts'

export interface SalvageReplayResult {
  /** The number of entries that were applied. */
  readonly writes: number
  /** Keys that intact entries wrote, but whose state may differ from what was acknowledged to clients. Sorted. */
  readonly doubtful: readonly string[]
}

/** The store records no events for the replayed entries. */
export function replay(
  store: StateMachine,
  { entries, indexSteps, hasAllNodes, metadata }: SalvageableData,
): SalvageReplayResult {
  const replayer = new Replayer(store, hasAllNodes)
  let writes = 0
  for (const entry of entries) {
    if (entry.index <= store.appliedIndex || (entry.kind !== EntryKind.noop && crc32(entry.data) !== entry.checksum))
      continue
    const indexStep = indexSteps.get(entry.index)
    replayer.skipTo(entry, indexStep?.from ?? indexSteps.get(entry.index - 1)?.to)
    const isMembershipChange = entry.kind === EntryKind.membership
    replayer.apply(
      entry,
      isMembershipChange ? commandOfChange(entry, store, metadata.identity?.memberId) : commandOf(entry),
      indexStep,
    )
    writes += 1
  }
  return { writes, doubtful: [...replayer.doubtful].sort() }
}

/** Returns undefined if the entry has no command, or a damaged one. */
export function commandOf({ kind, data, checksum }: Entry): Command | undefined {
  try {
    return kind === EntryKind.command && crc32(data) === checksum ? decodeCommand(data) : undefined
  } catch (error) {
    if (error instanceof StoreError) return undefined
    throw error
  }
}

class Replayer {
  readonly doubtful = new Set<string>()
  readonly #store: StateMachine
  /** The keys that are known to be correct despite the losses. Undefined while nothing has been lost. */
  #certain: Set<string> | undefined
  #isIndexKnown = true

  constructor(store: StateMachine, hasAllNodes: boolean) {
    this.#store = store
    if (!hasAllNodes) this.#certain = new Set()
  }

  /** @param storeIndex The store index before the entry, if it is known. */
  skipTo({ index }: Entry, storeIndex: number | undefined): void {
    const { tree, appliedIndex } = this.#store
    const lostEntries = index - appliedIndex - 1
    if (lostEntries > 0) this.#certain = new Set()
    this.#isIndexKnown = storeIndex !== undefined || (this.#isIndexKnown && lostEntries === 0)
    // Assume that each lost entry consumed one index, as most do.
    tree.resetIndex(storeIndex ?? tree.storeIndex + lostEntries)
  }

  apply({ index, term, stampMs }: Entry, command: Command | undefined, indexStep: IndexStep | undefined): void {
    const store = this.#store
    const entry = { index, term: Math.max(term, store.appliedTerm), stampMs: Math.max(stampMs, store.clockMs) }
    const wasRefused = indexStep !== undefined && indexStep.to === indexStep.from && command?.kind !== 'raiseLevel'
    if (command === undefined || wasRefused) store.apply(entry, undefined)
    else if (command.kind === 'auth' && indexStep !== undefined)
      store.apply(entry, { ...command, prevAuthIndex: store.auth.index })
    else if (command.kind !== 'expire' && keyChangesOf(command).length === 0) store.apply(entry, command)
    else {
      store.apply(entry, undefined)
      if (command.kind === 'expire') this.#expire(command.term === term, indexStep)
      else if (indexStep === undefined) this.#applyWithUnknownOutcome(command)
      else for (const change of keyChangesOf(command)) this.#forceChange(change)
    }
    if (indexStep !== undefined) store.tree.resetIndex(indexStep.to)
  }

  /** A lost entry may have renewed a key that expires now. */
  #expire(isSameTerm: boolean, indexStep: IndexStep | undefined): void {
    const keys: string[] = []
    if (isSameTerm) this.#keyWrites(keys).expire(undefined)
    if (this.#certain === undefined || (indexStep !== undefined && keys.length === indexStep.to - indexStep.from))
      return
    this.#markDoubtful(keys.filter((key) => !this.#isCertain(key)))
  }

  /** Applies a change that is known to have succeeded, even if its preconditions now fail because data are missing. */
  #forceChange(change: KeyCommand): void {
    const { tree } = this.#store
    const { path } = change
    const before = tree.storeIndex
    const keys: string[] = []
    const tryChange = (command: KeyCommand): boolean => {
      tree.resetIndex(before)
      return this.#keyWrites(keys).applyWrite(command).ok
    }
    const remove = (key: string): boolean => tryChange({ kind: 'delete', path: key, dir: true, recursive: true })
    if (!('value' in change)) remove(path)
    else if ('refresh' in change && change.refresh) {
      if (!tryChange(change)) {
        tryChange({ ...change, kind: 'update' })
        this.doubtful.add(path)
      }
    } else if (!tryChange(change) && !(change.kind === 'compareAndSwap' && tryChange({ ...change, kind: 'update' }))) {
      const obstacle = tree.walk(path).blockingFile ?? tree.find(path)
      const isInOrderDirectory = 'inOrder' in change && change.inOrder && obstacle?.dir === true
      if (obstacle !== undefined && !isInOrderDirectory) remove(obstacle.key)
      tryChange({ dir: false, inOrder: false, ...change, kind: 'create' })
    }
    tree.resetIndex(before + 1)
    this.#markCertain(keys)
  }

  /** Evaluates the command's conditions against the salvaged state. */
  #applyWithUnknownOutcome(command: Command): void {
    const changes = keyChangesOf(command)
    // The write's fence (the check that its author's rights are unchanged) may fail only because an auth record is lost.
    if (isRejectedByFence(this.#store, command)) return this.#markDoubtful(changes.map(({ path }) => path))
    const conditions = command.kind === 'transaction' ? command.conditions : []
    const isCertain =
      changes.every((change) => this.#isPredictable(change)) &&
      conditions.every(({ path, unchangedSince }) => this.#isCertain(unchangedSince === undefined ? path : ''))
    const keys: string[] = []
    const writes = this.#keyWrites(keys)
    const { ok } =
      command.kind === 'transaction' ? writes.applyTransaction(command) : writes.applyWrite(command as KeyCommand)
    const paths = changes.map(({ path }) => path)
    if (isCertain && (ok || paths.every((path) => this.#isCertain(path)))) this.#markCertain(keys)
    else this.#markDoubtful([...paths, ...keys])
  }

  #isPredictable(change: KeyCommand): boolean {
    if (change.kind === 'create' && change.inOrder) return this.#isIndexKnown
    return (change.kind === 'set' && !change.refresh) || this.#isCertain(change.path)
  }

  #isCertain(key: string): boolean {
    return this.#certain?.has(key) ?? true
  }

  #markCertain(keys: readonly string[]): void {
    for (const key of keys) {
      this.doubtful.delete(key)
      // Later conditions may compare the key's index, so that must be known too.
      if (this.#isIndexKnown) this.#certain?.add(key)
      else this.#certain?.delete(key)
    }
  }

  #markDoubtful(keys: readonly string[]): void {
    this.#isIndexKnown = false
    for (const key of keys) {
      this.doubtful.add(key)
      this.#certain?.delete(key)
    }
  }

  /** @param changed Collects the changed keys. */
  #keyWrites(changed: string[]): KeyWrites {
    const { tree, stateMeta: stateMetadata, clockMs, level } = this.#store
    return new KeyWrites(tree, stateMetadata.counters, clockMs, level, ({ node }) => void changed.push(node.key))
  }
}

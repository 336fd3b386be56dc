/**
 * Snapshots beside the turns: an image of the state to be sent, and one that is received.
 *
 * Owns: which state of this member a snapshot shows, and under which offer a received one is handed to the core. It discards a snapshot that
 * the core does not take. Leaves to others: the bytes (store/saving/snapshot.ts), carrying them (peer/), the switch (replica.ts, in one write).
 */
import type { InstallSnapshot } from '../../raft/message.ts'
import type { Membership } from '../../raft/types.ts'
import type { StoreOptions } from '../../store/options.ts'
import type { StateMetadata } from '../../store/saving/rows.ts'
import { receiveState, sendState } from '../../store/saving/snapshot.ts'
import type { Disk } from '../disk.ts'
import type { Replica } from '../replica.ts'

/** The state of one moment. */
export interface OpenState {
  readonly marks: StateMetadata
  readonly membership: Membership
  /** To be read once. The disk keeps the past events of that moment until reading ends. */
  readonly chunks: AsyncIterable<Buffer>
  /** For whoever does not read the chunks. */
  release(): void
}

/** A snapshot of this member as it can be sent: the message that names what it shows, and the bytes. */
export interface OutgoingSnapshot {
  readonly offer: InstallSnapshot
  readonly chunks: AsyncIterable<Buffer>
}

/** Nodes come from memory, so damage on this disk never reaches another member or a backup. */
export function openState({ store, members }: Replica, disk: Disk, pause: () => Promise<void>): OpenState {
  const image = store.captureImage()
  const history = disk.holdHistory()
  async function* chunks(): AsyncIterable<Buffer> {
    try {
      yield* sendState(image, history, pause)
    } finally {
      history.release()
    }
  }
  return { marks: image.marks, membership: members.membership, chunks: chunks(), release: history.release }
}

/**
 * @param offer What the core asked for, some time ago.
 * @returns undefined when a later term was applied since: no leader of the offer's term may speak of it, and whoever leads now makes an
 * offer of its own.
 */
export function outgoingOf(state: OpenState, offer: InstallSnapshot): OutgoingSnapshot | undefined {
  const { appliedIndex, appliedTerm, stampMs } = state.marks
  if (appliedTerm > offer.term) {
    state.release()
    return undefined
  }
  const snapshot = { index: appliedIndex, term: appliedTerm, stampMs, membership: state.membership }
  return { offer: { ...offer, snapshot }, chunks: state.chunks }
}

/**
 * Saves what arrives beside the state that counts, and offers it to the core.
 *
 * @returns whether the core took it. Rejects when the stream is damaged or cut short. What was not taken is discarded.
 */
export async function stageIncoming(
  replica: Replica,
  disk: Disk,
  message: InstallSnapshot,
  chunks: AsyncIterable<Buffer>,
  options: StoreOptions,
): Promise<boolean> {
  const staging = disk.stage(false)
  let accepted = false
  try {
    const store = await receiveState(chunks, staging, options)
    const { index, term, stampMs, membership } = message.snapshot
    if (store.appliedIndex !== index || store.appliedTerm !== term || store.clockMs !== stampMs) return false
    const generation = await staging.finish({ ...store.captureCheckpoint(), membership })
    accepted = await new Promise<boolean>((resolve) => replica.installStaged(message, { generation, store }, resolve))
    return accepted
  } finally {
    if (!accepted) staging.discard()
  }
}

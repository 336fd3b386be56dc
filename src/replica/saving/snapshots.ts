/**
 * Opens the state for an outgoing snapshot, and stages an incoming one. Both run in the background of the replica loop.
 *
 * The encoding is in `store/saving/snapshot.ts` and the transfer in `peer/`. `replica.ts` switches to an accepted snapshot in one write.
 */
import type { InstallSnapshot } from '../../raft/message.ts'
import type { Membership } from '../../raft/types.ts'
import type { StoreOptions } from '../../store/options.ts'
import type { StateMetadata } from '../../store/saving/rows.ts'
import { encodeSnapshot, receiveSnapshot } from '../../store/saving/snapshot.ts'
import type { Disk } from '../disk.ts'
import type { Replica } from '../replica.ts'

/** A point-in-time view of the state. */
export interface StateView {
  readonly stateMeta: StateMetadata
  readonly membership: Membership
  /** To be read once. The disk keeps the past events of that moment until reading ends. */
  readonly chunks: AsyncIterable<Buffer>
  /** Call this if the chunks will not be read. */
  release(): void
}

/** A snapshot that is ready to send: the message that describes it, and its bytes. */
export interface OpenedSnapshot {
  readonly message: InstallSnapshot
  readonly chunks: AsyncIterable<Buffer>
}

/** Nodes come from memory, so damage on this disk never reaches another member or a backup. */
export function openStateView({ store, members }: Replica, disk: Disk, yieldToLoop: () => Promise<void>): StateView {
  const image = store.captureImage()
  const history = disk.pinHistory()
  async function* chunks(): AsyncIterable<Buffer> {
    try {
      yield* encodeSnapshot(image, history, yieldToLoop)
    } finally {
      history.release()
    }
  }
  return { stateMeta: image.stateMeta, membership: members.membership, chunks: chunks(), release: history.release }
}

/**
 * @param offer The message that the core created earlier.
 * @returns undefined if an entry of a later term was applied since. The leader of the offer's term may not send that state, and the current
 * leader makes its own offer.
 */
export function toOutgoingSnapshot(state: StateView, offer: InstallSnapshot): OpenedSnapshot | undefined {
  const { appliedIndex, appliedTerm, stampMs } = state.stateMeta
  if (appliedTerm > offer.term) {
    state.release()
    return undefined
  }
  const snapshot = { index: appliedIndex, term: appliedTerm, stampMs, membership: state.membership }
  return { message: { ...offer, snapshot }, chunks: state.chunks }
}

/**
 * Saves an incoming snapshot beside the active state, and offers it to the core.
 *
 * @returns Whether the core accepted it. If not, it is discarded. Rejects if the stream is damaged or truncated.
 */
export async function stageIncomingSnapshot(
  replica: Replica,
  disk: Disk,
  message: InstallSnapshot,
  chunks: AsyncIterable<Buffer>,
  options: StoreOptions,
): Promise<boolean> {
  const staging = disk.stage(false)
  let accepted = false
  try {
    const store = await receiveSnapshot(chunks, staging, options)
    const { index, term, stampMs, membership } = message.snapshot
    if (store.appliedIndex !== index || store.appliedTerm !== term || store.clockMs !== stampMs) return false
    const generation = await staging.finish({ ...store.captureCheckpoint(), membership })
    accepted = await new Promise<boolean>((resolve) =>
      replica.offerStagedSnapshot(message, { generation, store }, resolve),
    )
    return accepted
  } finally {
    if (!accepted) staging.discard()
  }
}

/** Tracks the history blocks that readers still use, so that their files outlive the checkpoint that named them. */
import type { PinnedHistory } from '../../replica/disk.ts'
import type { LostEvents } from '../../store/ports.ts'
import type { StoredBlock } from './block.ts'
import type { HistoryFiles } from './history-files.ts'

interface Pin {
  readonly blocks: readonly StoredBlock[]
}

export type PinnedBlocks = Pin & PinnedHistory

export class HistoryPins {
  readonly #history: HistoryFiles
  readonly #onUnpinned: (blocks: readonly StoredBlock[]) => void
  readonly #pins = new Set<Pin>()

  /** @param onUnpinned Called when the last reader of a list of blocks has released it. */
  constructor(history: HistoryFiles, onUnpinned: (blocks: readonly StoredBlock[]) => void) {
    this.#history = history
    this.#onUnpinned = onUnpinned
  }

  get all(): Iterable<Pin> {
    return this.#pins
  }

  /** @param onLost Called when a read finds damaged events. Its result is returned to the reader. */
  pin(blocks: readonly StoredBlock[], onLost: (lostUpToIndex: number) => LostEvents): PinnedBlocks {
    const pin = { blocks }
    this.#pins.add(pin)
    return {
      blocks,
      read: async (fromIndex) => {
        const found = await this.#history.readFrom(blocks, fromIndex)
        return 'lostUpToIndex' in found ? onLost(found.lostUpToIndex) : found
      },
      readBefore: (before) => this.#history.readBefore(blocks, before),
      release: () => {
        if (this.#pins.delete(pin) && ![...this.#pins].some((other) => other.blocks === blocks))
          this.#onUnpinned(blocks)
      },
    }
  }
}

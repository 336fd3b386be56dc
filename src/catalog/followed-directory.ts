/** Holds the latest view of a watched directory. The view is kept while no server is reachable. */

import type { Keys } from '../client/keys/keys.ts'
import type { FollowOptions, View } from '../client/watch/follow.ts'
import { directoryTreeOf } from '../client/watch/view.ts'
import type { ViewDirectory } from '../client/watch/view-directories.ts'
import { emptyViewDirectory } from '../client/watch/view-directories.ts'

export interface FollowListener {
  /** @param hasStructureChanged Whether subdirectories may have been added or removed. */
  onView(view: View, hasStructureChanged: boolean): void
  /** Called with the error when contact with the servers is lost, and with undefined when it is restored. */
  onContact(failure: Error | undefined): void
}

export class FollowedDirectory {
  readonly path: string
  root: ViewDirectory = emptyViewDirectory()
  hasView = false
  isUnreachable = false
  /** Store index of the last view. */
  index = 0

  constructor(path: string) {
    this.path = path
  }

  /** Follows the directory until the signal aborts or the client is closed. @throws ClientError if an immediate retry would not help. */
  async follow(client: Keys, options: FollowOptions, listener: FollowListener): Promise<void> {
    const onContact: FollowOptions['onContact'] = (failure) => {
      options.onContact?.(failure)
      if (this.isUnreachable === (failure !== undefined)) return
      this.isUnreachable = !this.isUnreachable
      listener.onContact(failure)
    }
    let seenStructureChanges = 0
    for await (const view of client.follow(this.path, { ...options, onContact })) {
      const { root, structureChanges } = directoryTreeOf(this.path, view.nodes)
      const hasStructureChanged = root !== this.root || structureChanges !== seenStructureChanges
      seenStructureChanges = structureChanges
      this.root = root
      this.index = view.index
      this.hasView = true
      listener.onView(view, hasStructureChanged)
    }
  }
}

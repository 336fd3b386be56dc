/** Holds the latest view of a watched directory. The view is kept while no server is reachable. */

import type { Keys } from '../client/keys/keys.ts'
import type { FollowOptions, View } from '../client/watch/follow.ts'
import { foldersOf } from '../client/watch/view.ts'
import type { Folder } from '../client/watch/view-folders.ts'
import { emptyFolder } from '../client/watch/view-folders.ts'

export interface FollowListener {
  /** @param isReshaped Whether subdirectories may have been added or removed. */
  onView(view: View, isReshaped: boolean): void
  /** Called with the error when contact with the servers is lost, and with undefined when it is restored. */
  onContact(failure: Error | undefined): void
}

export class FollowedDirectory {
  readonly path: string
  top: Folder = emptyFolder()
  isKnown = false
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
    let seenReshapes = 0
    for await (const view of client.follow(this.path, { ...options, onContact })) {
      const { top, reshapes } = foldersOf(this.path, view.nodes)
      const isReshaped = top !== this.top || reshapes !== seenReshapes
      seenReshapes = reshapes
      this.top = top
      this.index = view.index
      this.isKnown = true
      listener.onView(view, isReshaped)
    }
  }
}

/** What is known of a directory that is followed. It stays while no server can be asked. */

import type { Keys } from '../client/keys/keys.ts'
import type { FollowOptions, View } from '../client/watch/follow.ts'
import { foldersOf } from '../client/watch/view.ts'
import type { Folder } from '../client/watch/view-folders.ts'
import { emptyFolder } from '../client/watch/view-folders.ts'

export interface FollowListener {
  /** @param isReshaped Whether directories may have come or gone. */
  onView(view: View, isReshaped: boolean): void
  /** Contact was lost, or with undefined found again. */
  onContact(failure: Error | undefined): void
}

export class FollowedDirectory {
  readonly path: string
  top: Folder = emptyFolder()
  isKnown = false
  isAway = false
  /** Store index of the last view. */
  index = 0

  constructor(path: string) {
    this.path = path
  }

  /** Until the signal aborts or the client is closed. @throws ClientError that asking again at once will not change. */
  async follow(client: Keys, options: FollowOptions, listener: FollowListener): Promise<void> {
    const onContact: FollowOptions['onContact'] = (failure) => {
      options.onContact?.(failure)
      if (this.isAway === (failure !== undefined)) return
      this.isAway = !this.isAway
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

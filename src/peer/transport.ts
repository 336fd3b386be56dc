/**
 * The outgoing side of peer communication. It keeps a connection to each peer, and sends messages and snapshots. `server.ts` handles
 * incoming traffic.
 */
import type { InstallSnapshot, Message } from '../raft/message.ts'
import type { MemberId } from '../raft/types.ts'
import type { Transport } from '../replica/ports.ts'
import { FrameEncoder } from './codec.ts'
import { PeerCounters } from './counters.ts'
import type { PeerTransportOptions } from './options.ts'
import { RemotePeer, type RemoteStatus } from './remote-peer.ts'
import { sendSnapshot } from './snapshot-send.ts'
import { ThrottledLog } from './throttled-log.ts'

export class PeerTransport implements Transport {
  /** Traffic in both directions. `PeerServer` adds what it receives. */
  readonly counters = new PeerCounters()
  readonly #options: PeerTransportOptions
  readonly #log: ThrottledLog
  readonly #remotes = new Map<MemberId, RemotePeer>()
  readonly #encoder = new FrameEncoder()
  readonly #toFlush: RemotePeer[] = []
  /** Peers that connected to us but are not in our member list (`AcceptedHandshake.unknownPeerUrls`). */
  readonly #unknownPeers = new Set<MemberId>()
  /** The cancel function of each peer's snapshot transfer. */
  readonly #snapshotCancellers = new Map<MemberId, () => void>()
  readonly #pendingCloses = new Set<Promise<void>>()
  #isClosed = false
  #remotesChanged: () => void = () => {}

  constructor(options: PeerTransportOptions) {
    this.#options = options
    this.#log = new ThrottledLog(options.log, options.clock)
  }

  send(messages: readonly Message[]): void {
    const toFlush = this.#toFlush
    for (const message of messages) {
      const remote = this.#remotes.get(message.to)
      if (remote === undefined) this.#dropUnknown(message)
      else if (remote.addToBatch(message)) toFlush.push(remote)
    }
    for (const remote of toFlush) remote.flush(this.#encoder)
    toFlush.length = 0
    this.#encoder.clearCache()
  }

  setRemotes(remotes: ReadonlyMap<MemberId, readonly string[]>): void {
    if (this.#isClosed) return
    for (const [id, remote] of this.#remotes) {
      if (remotes.has(id)) this.#unknownPeers.delete(id)
      else if (!this.#unknownPeers.has(id)) this.#removePeer(remote)
    }
    this.counters.keepOnly(
      this.#unknownPeers.size === 0 ? remotes : new Set([...remotes.keys(), ...this.#unknownPeers]),
    )
    this.#remotesChanged()
    for (const [id, urls] of remotes) {
      if (id === this.#options.identity.memberId || urls.length === 0) continue
      const known = this.#remotes.get(id)
      if (known === undefined) this.#open(id, urls)
      else known.setUrls(urls)
    }
  }

  /**
   * Adds a peer that opened a stream to us but is not in our member list. Replies go to `urls`. Returns false if there are too many such
   * peers.
   */
  addUnknownPeer(id: MemberId, urls: readonly string[]): boolean {
    if (this.#isClosed) return false
    const known = this.#remotes.get(id)
    if (known !== undefined) {
      // A listed member keeps the URLs of the member list, which may be newer than those in its handshake.
      if (this.#unknownPeers.has(id)) known.setUrls(urls)
      return true
    }
    if (this.#unknownPeers.size >= this.#options.limits.unknownPeersMax) return false
    this.#unknownPeers.add(id)
    this.#open(id, urls)
    return true
  }

  /** Whether `id` is a peer only because it connected to us. */
  isUnknownPeer(id: MemberId): boolean {
    return this.#unknownPeers.has(id)
  }

  /** Called when the stream from `id` has ended. The peer is removed if it is still not in our member list. */
  onPeerDisconnected(id: MemberId): void {
    const remote = this.#remotes.get(id)
    if (!this.#unknownPeers.delete(id)) return
    if (remote !== undefined) this.#removePeer(remote)
    this.counters.removePeer(id)
  }

  sendSnapshot(to: MemberId, message: Message): void {
    const remote = this.#remotes.get(to)
    if (remote === undefined || this.#isClosed || this.#snapshotCancellers.has(to)) {
      queueMicrotask(() => this.#reportSnapshot(to, false))
      return
    }
    let markDone = (): void => {}
    this.#trackClosing(
      new Promise<void>((resolve) => {
        markDone = resolve
      }),
    )
    const cancel = sendSnapshot(this.#options, remote.url, message as InstallSnapshot, (error) => {
      markDone()
      this.#snapshotCancellers.delete(to)
      if (error !== undefined) {
        const { code } = error
        const fields = { remote: to, url: remote.url, code, reason: error.message }
        this.#log.warn(to, `snapshot ${code}`, fields, 'a snapshot did not reach another member')
      }
      this.#reportSnapshot(to, error === undefined)
    })
    this.#snapshotCancellers.set(to, cancel)
  }

  /** Called when the member dials us. It is running, so our own connection to it skips the backoff. */
  onPeerConnected(id: MemberId): void {
    this.#remotes.get(id)?.dialNow()
  }

  /** Sets the single listener, which is called inside `setRemotes`. */
  onRemotesChanged(listener: () => void): void {
    this.#remotesChanged = listener
  }

  /** The highest feature level that the peer agreed to in its last handshake; 0 if there was none. */
  agreedLevelOf(id: MemberId): number {
    return this.#remotes.get(id)?.agreedLevel ?? 0
  }

  status(): readonly RemoteStatus[] {
    return Array.from(this.#remotes.values(), (remote) => remote.status())
  }

  /** Ends every stream, timer and snapshot, within `closeTimeoutMs`. No event follows the call. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const cancel of this.#snapshotCancellers.values()) cancel()
    for (const remote of this.#remotes.values()) this.#closeRemote(remote)
    this.#remotes.clear()
    await Promise.all(this.#pendingCloses)
  }

  #open(id: MemberId, urls: readonly string[]): void {
    this.#remotes.set(id, new RemotePeer(id, urls, this.#options, this.#log, this.counters))
  }

  #removePeer(remote: RemotePeer): void {
    this.#remotes.delete(remote.id)
    this.#snapshotCancellers.get(remote.id)?.()
    this.#closeRemote(remote)
  }

  #closeRemote(remote: RemotePeer): void {
    this.#trackClosing(new Promise<void>((resolve) => remote.close(resolve)))
  }

  /** Makes `close` wait for this promise. */
  #trackClosing(closing: Promise<void>): void {
    this.#pendingCloses.add(closing)
    void closing.then(() => this.#pendingCloses.delete(closing))
  }

  #dropUnknown(message: Message): void {
    this.counters.total.droppedMessages++
    const unsent = message.kind === 'propose' ? [message] : []
    queueMicrotask(() => {
      if (!this.#isClosed) this.#options.events.onUnreachable(message.to, unsent)
    })
  }

  #reportSnapshot(to: MemberId, ok: boolean): void {
    if (!this.#isClosed) this.#options.events.onSnapshotSent(to, ok)
  }
}

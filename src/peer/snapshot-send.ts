/**
 * Sends a snapshot as the body of one POST.
 *
 * undici pulls the next chunk when the socket can take it, and a stalled transfer times out. `transport.ts` allows one transfer per peer at
 * a time.
 */
import { Readable } from 'node:stream'
import type { InstallSnapshot } from '../raft/message.ts'
import { encodeInstallSnapshot } from './codec.ts'
import { connectError, openClient } from './dial.ts'
import { PeerError } from './errors.ts'
import {
  handshakeRequestHeaders,
  parseRejection,
  SNAPSHOT_MESSAGE_HEADER,
  SNAPSHOT_PATH,
  SNAPSHOT_TYPE,
} from './handshake.ts'
import type { OutgoingSnapshot, PeerTls, PeerTransportOptions } from './options.ts'

/**
 * Sends a snapshot to `url`. `done` is called once, always asynchronously, and without an error if the receiver staged the snapshot. The
 * returned function cancels the transfer, and `done` is still called.
 */
export function sendSnapshot(
  options: PeerTransportOptions,
  url: string,
  message: InstallSnapshot,
  done: (error: PeerError | undefined) => void,
): () => void {
  const abortController = new AbortController()
  openAndSend(options, url, message, abortController).then(
    () => done(undefined),
    (error: unknown) =>
      done(asPeerError(url, abortController.signal.aborted ? abortController.signal.reason : error, options.tls)),
  )
  return () => abortController.abort(new PeerError('MUSTER_PEER_CLOSED', 'the snapshot was abandoned'))
}

async function openAndSend(
  options: PeerTransportOptions,
  url: string,
  message: InstallSnapshot,
  abortController: AbortController,
): Promise<void> {
  const { signal } = abortController
  const { snapshotIdleMs } = options.limits
  const idleTimer = setTimeout(() => {
    abortController.abort(new PeerError('MUSTER_PEER_SILENT', `the snapshot did not move for ${snapshotIdleMs} ms`))
  }, snapshotIdleMs)
  try {
    const outgoing = await awaitSnapshot(options.snapshotSource.open(message), signal)
    if (outgoing === undefined)
      throw new PeerError('MUSTER_PEER_CLOSED', 'the term in which the snapshot was offered is over')
    const { message: offer, chunks } = outgoing
    const iterator = chunks[Symbol.asyncIterator]()
    try {
      // Read before connecting, because `return()` on a generator that never ran would not release its view of the state.
      const first = await unlessAborted(iterator.next(), signal)
      await post(options, url, offer, trackProgress(first, iterator, idleTimer), signal)
    } finally {
      releaseChunks(iterator)
    }
  } finally {
    clearTimeout(idleTimer)
  }
}

/** Waits for the snapshot to open. If it opens only after an abort, it is released. */
async function awaitSnapshot(
  opening: Promise<OutgoingSnapshot | undefined>,
  signal: AbortSignal,
): Promise<OutgoingSnapshot | undefined> {
  try {
    return await unlessAborted(opening, signal)
  } catch (error) {
    opening.then(
      async (outgoing) => {
        if (outgoing === undefined) return
        const iterator = outgoing.chunks[Symbol.asyncIterator]()
        // Only a generator that has started releases its view. This chunk is not needed, so errors are ignored.
        await iterator.next().catch(() => {})
        releaseChunks(iterator)
      },
      () => {},
    )
    throw error
  }
}

/** Ends the iterator and ignores errors. It is not awaited, because it queues behind a chunk that may never arrive. */
function releaseChunks(chunks: AsyncIterator<Uint8Array>): void {
  chunks.return?.().then(
    () => {},
    () => {},
  )
}

async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  let stop = (): void => {}
  const aborted = new Promise<never>((_resolve, reject) => {
    stop = () => reject(signal.reason as Error)
    if (signal.aborted) stop()
    else signal.addEventListener('abort', stop)
  })
  try {
    return await Promise.race([promise, aborted])
  } finally {
    signal.removeEventListener('abort', stop)
  }
}

async function post(
  options: PeerTransportOptions,
  url: string,
  message: InstallSnapshot,
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const client = openClient(url, options.tls)
  const stop = (): void => void client.destroy(signal.reason as Error).catch(() => {})
  signal.addEventListener('abort', stop)
  try {
    signal.throwIfAborted()
    const response = await client.request({
      path: SNAPSHOT_PATH,
      method: 'POST',
      headers: {
        ...handshakeRequestHeaders(options.identity, message.to),
        [SNAPSHOT_MESSAGE_HEADER]: encodeInstallSnapshot(message).toString('base64'),
        'content-type': SNAPSHOT_TYPE,
      },
      body: Readable.from(body, { objectMode: false, highWaterMark: 0 }),
    })
    const text = await response.body.text()
    if (response.statusCode !== 200) {
      const rejection = parseRejection(response.statusCode, text)
      throw new PeerError(rejection.code, `${url} refused the snapshot: ${rejection.message}`)
    }
  } finally {
    signal.removeEventListener('abort', stop)
    await client.destroy().catch(() => {})
  }
}

/** Yields the chunks on demand, and restarts the idle timer each time the consumer pulls another. */
async function* trackProgress(
  first: IteratorResult<Uint8Array>,
  iterator: AsyncIterator<Uint8Array>,
  idleTimer: NodeJS.Timeout,
): AsyncGenerator<Uint8Array> {
  for (let next = first; next.done !== true; next = await iterator.next()) {
    yield next.value
    idleTimer.refresh()
  }
}

function asPeerError(url: string, error: unknown, tls: PeerTls | undefined): PeerError {
  if (error instanceof PeerError) return error
  return connectError(url, error instanceof Error ? error : new Error(String(error)), tls)
}

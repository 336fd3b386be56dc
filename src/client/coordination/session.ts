/**
 * A session: a key in `/_sessions` that shows that this process is alive, plus the locks and campaigns that depend on it.
 */
import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../errors.ts'
import type { Keys } from '../keys/keys.ts'
import { bootClockNowMs } from './boot-clock.ts'
import { CoordinationError } from './errors.ts'
import { type KeepAliveClient, KeepAliveGroup, type KeepAliveOptions } from './keep-alive-group.ts'
import { KeepAliveKey } from './keep-alive-key.ts'

const DIRECTORY = '/_sessions'

export interface SessionOptions extends KeepAliveOptions {
  /** Aborts the opening. Later it closes the session. */
  readonly signal?: AbortSignal | undefined
}

/** The client methods that a session needs. */
export type SessionClient = KeepAliveClient & Pick<Keys, 'add'>

/** A session that is open until it is lost or closed. */
export class Session extends KeepAliveGroup {
  /** 32 hex digits. */
  readonly id = randomBytes(16).toString('hex')
  /** The session's hidden key in the store. */
  readonly key = `${DIRECTORY}/${this.id}`
  readonly #client: SessionClient
  #ownKey: KeepAliveKey | undefined

  /** Use `openSession` to get one. @throws RangeError for an invalid TTL. */
  constructor(client: SessionClient, options: KeepAliveOptions) {
    super(client, options)
    this.#client = client
  }

  /** How long the session certainly lasts without another heartbeat. 0 if it has ended. */
  get remainingMs(): number {
    return this.#ownKey?.remainingMs ?? 0
  }

  /** Creates the session's key and starts its heartbeats. Call it only once. @throws ClientError; the signal's reason. */
  async open(openSignal: AbortSignal | undefined): Promise<void> {
    const sentAtMs = bootClockNowMs()
    try {
      await this.#client.add(this.key, this.name, { ttl: this.ttl, signal: openSignal })
    } catch (error) {
      // The name is random, so if the key exists, an earlier attempt of this call created it.
      if (!(error instanceof ApiError) || error.code !== ErrorCode.keyExists) {
        this.end(new CoordinationError('MUSTER_SESSION_CLOSED', 'the session was never opened', error))
        throw error
      }
    }
    const ownKey = new KeepAliveKey(this.#client, this.key, this.ttl, sentAtMs, (_key, _loss, error) =>
      this.endAsLost(error),
    )
    this.#ownKey = ownKey
    if (this.signal.aborted) ownKey.end(this.signal.reason)
    else this.signal.addEventListener('abort', () => ownKey.end(this.signal.reason), { once: true })
  }

  protected override extraPathsToDelete(): readonly string[] {
    return [this.key]
  }
}

/**
 * Opens a session.
 *
 * @throws RangeError for an invalid TTL; ClientError; the signal's reason.
 */
export async function openSession(client: SessionClient, options: SessionOptions = {}): Promise<Session> {
  const { signal } = options
  const session = new Session(client, options)
  await session.open(signal)
  const close = (): void => void session.close()
  if (signal?.aborted === true) close()
  signal?.addEventListener('abort', close, { once: true })
  session.signal.addEventListener('abort', () => signal?.removeEventListener('abort', close), { once: true })
  return session
}

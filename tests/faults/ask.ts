/**
 * Sends one request to one member with a timeout, and classifies its outcome as known or unknown.
 *
 * Other files decide what a response means for a history.
 */
import { Agent, request } from 'undici'
import { type Answer, isRefused, keyUrl, type Parameters } from '../support/keys-client.ts'

/** Shorter than a member lets writes wait (7 s), so that clients give up on some that take place later. */
const ANSWER_MS_MAX = 3_000
/** The v2 code for "the fate is unknown", of timeouts and lost leaders. */
const RAFT_ERROR = 300
/** The answer of a member that is still starting. */
const NOT_SERVING = 301

export type AnswerBody = NonNullable<Answer['body']>

export type Fate =
  | { readonly is: 'answered'; readonly body: AnswerBody; readonly storeIndex: number }
  /** It may take place later, once, or never. */
  | { readonly is: 'unknown' }
  /** Nobody listened, or the member did not serve yet: it must never take place. */
  | { readonly is: 'refused' }

export interface Asked {
  /** Of `performance.now()`. */
  readonly calledMs: number
  readonly returnedMs: number
  readonly fate: Fate
}

const agent = new Agent({
  connections: 64,
  pipelining: 1,
  headersTimeout: ANSWER_MS_MAX,
  bodyTimeout: ANSWER_MS_MAX,
  connect: { timeout: ANSWER_MS_MAX },
})

export async function ask(
  method: 'GET' | 'PUT' | 'DELETE',
  member: string,
  key: string,
  query: Parameters = {},
  form?: Parameters,
): Promise<Asked> {
  const calledMs = performance.now()
  const fate = await send(method, keyUrl(member, key, query), form)
  return { calledMs, returnedMs: performance.now(), fate }
}

async function send(method: 'GET' | 'PUT' | 'DELETE', url: string, form: Parameters | undefined): Promise<Fate> {
  try {
    const reply = await request(url, {
      method,
      dispatcher: agent,
      ...(form === undefined
        ? {}
        : {
            body: new URLSearchParams(Object.entries(form).map(([name, value]) => [name, String(value)])).toString(),
            headers: { 'content-type': 'application/x-www-form-urlencoded' },
          }),
    })
    const body = JSON.parse(await reply.body.text()) as AnswerBody
    if (body.errorCode === RAFT_ERROR) return { is: 'unknown' }
    if (body.errorCode === NOT_SERVING) return { is: 'refused' }
    return { is: 'answered', body, storeIndex: Number(reply.headers['x-etcd-index']) }
  } catch (error) {
    return isRefused(error) ? { is: 'refused' } : { is: 'unknown' }
  }
}

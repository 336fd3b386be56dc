/** Starts a member that supports transactions and records authors, and provides shorthand for the tests of those features. */
import { onTestFinished } from 'vitest'
import { MusterClient } from '../../src/client/client.ts'
import type { TxnChange } from '../../src/client/keys/changes.ts'
import type { ClientOptions } from '../../src/client/options.ts'
import type { HttpServerOptions } from '../../src/http/server.ts'
import { captureNodes } from '../../src/store/saving/state-capture.ts'
import { FakeMember } from './fake-member.ts'
import { startHttp } from './http-member.ts'

export const sets = (values: Readonly<Record<string, string>>): TxnChange[] =>
  Object.entries(values).map(([key, value]) => ({ action: 'set', key, value }))

/** It ends with the test. */
export async function startChanges(options: Partial<HttpServerOptions> = {}, member = new FakeMember()) {
  const http = await startHttp(options, member)
  onTestFinished(() => http.close())
  const url = `http://127.0.0.1:${http.port}`
  const connect = (more: Partial<ClientOptions> = {}): MusterClient => {
    const client = new MusterClient({ endpoints: [url], ...more })
    onTestFinished(() => client.close())
    return client
  }
  /** With the type that `curl -d` gives it. */
  const post = async (name: string, body: unknown) => {
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const response = await fetch(`${url}/muster/v1/${name}`, { method: 'POST', body: text, headers })
    return { status: response.status, body: JSON.parse(await response.text()) }
  }
  /** All keys, hidden ones too. A directory has null. */
  const stored = (): Record<string, string | null> =>
    Object.fromEntries(
      [...captureNodes(member.store.tree)]
        .filter(([key]) => key[0] === '/')
        .map(([key, node]) => [key, node?.value ?? null]),
    )
  return { http, member, url, connect, client: connect(), post, stored }
}

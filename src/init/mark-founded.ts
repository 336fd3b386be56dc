/**
 * Records that an admin folder's cluster has run, as soon as any command reaches it. The operator need not run `muster init` again for that,
 * and may first do so when all machines are lost.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { writeFileSync } from 'node:fs'
import type { ClientRequest, IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { ADMIN_FOLDER, RECORD_FILE } from '../client/cluster/new-member.ts'
import { BOOTSTRAP_MARKER } from '../member-folder/marker.ts'
import { readTextFile } from '../platform/text-file.ts'

/** A member that waits for its cluster answers none of these. The generation is also asked of servers that were not verified. */
const SERVED_PATH = /^\/(v2|muster)\/(?!v1\/folder\/generation)/

/** Commands build their clients in many ways, so this listens to the two HTTP libraries below them. */
export function markFoundedOnResponse(directory: string, endpoints: readonly string[]): void {
  const origins = new Set(endpoints.map((url) => URL.parse(url)?.origin))
  const onResponse = (origin: string, path: string, status = 0): void => {
    if (status >= 300 || !SERVED_PATH.test(path) || !origins.has(URL.parse(origin)?.origin ?? '')) return
    for (const [name, listener] of Object.entries(listeners)) unsubscribe(name, listener)
    markFounded(directory)
  }
  const listeners = {
    'http.client.response.finish': (message: unknown) => {
      const { request, response } = message as { request: ClientRequest; response: IncomingMessage }
      onResponse(`${request.protocol}//${request.getHeader('host')}`, request.path, response.statusCode)
    },
    'undici:request:headers': (message: unknown) => {
      const { request, response } = message as {
        request: { origin: unknown; path: string }
        response: { statusCode: number }
      }
      onResponse(String(request.origin), request.path, response.statusCode)
    },
  }
  for (const [name, listener] of Object.entries(listeners)) subscribe(name, listener)
}

/** The members' folders get the marker too, since they may be copied as they are. It is synchronous, because the command may exit next. */
function markFounded(directory: string): void {
  ignoringErrors(() => {
    const record = readTextFile(join(directory, ADMIN_FOLDER, RECORD_FILE))
    const { clusterToken, seats } = JSON.parse(record) as { clusterToken: string; seats: { name: string }[] }
    for (const name of [...seats.map((spec) => spec.name), ADMIN_FOLDER])
      ignoringErrors(() =>
        writeFileSync(join(directory, name, BOOTSTRAP_MARKER), `${clusterToken}\n`, { flag: 'wx', flush: true }),
      )
  })
}

function ignoringErrors(work: () => void): void {
  try {
    work()
  } catch {
    // A folder may be read-only, moved away or marked already. None of that concerns the command that runs.
  }
}

/**
 * The answer to a request for etcd's v3 API: 404 as for any unknown path, with a body that says why.
 */
import type { ServerResponse } from 'node:http'
import type { HeaderPairs } from '../access/cors.ts'
import { send } from '../response/send.ts'

const TEXT: HeaderPairs = ['Content-Type', 'text/plain; charset=utf-8', 'X-Content-Type-Options', 'nosniff']
const BODY =
  "404 page not found\nmuster has no v3 API. It serves etcd's v2 API: use /v2/keys, a v2 client, or etcdctl with ETCDCTL_API=2.\n"

/** Whether a request's target is below one of the prefixes that etcd's v3 gateway has had. */
export function isV3(target: string): boolean {
  return /^\/v3(alpha|beta)?([/?]|$)/.test(target)
}

export function sendNoV3(response: ServerResponse, cors: HeaderPairs): void {
  send(response, 404, cors, TEXT, BODY)
}

/**
 * Serves the files of the web console (`console/`), and redirects browsers there from `/`.
 *
 * The files are read on the first request. The console's pages use only the public API.
 */

import { hash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { extname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { JSON_TYPE } from '../response/send.ts'
import { FOR_ANYONE, wildcardOf } from '../routing/declarations.ts'
import { replyNotFound } from '../routing/reply.ts'

/** Whether the console is served, and whether it allows changes. */
export type ConsoleMode = 'on' | 'read-only' | 'off'

export interface ConsoleRoutesOptions {
  readonly mode: ConsoleMode
  /** The directory that `npm run build` writes the console to. */
  readonly folder: string
  /** The clusters that the console shows. Defaults to the cluster of the member that serves it. `base` is the API path prefix. */
  readonly clusters?: readonly { readonly name: string; readonly base: string }[]
}

const PATH = '/muster/console/'
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}
/** Forbid resources from other origins, inline scripts and embedding in frames. */
const SECURITY_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
}

interface ConsoleFile {
  readonly zipped: Buffer
  /** Lets a browser keep its copy until an upgrade changes the file. It is weak, because both encodings share it. */
  readonly etag: string
}

/** Registers the routes, unless the console is off. */
export async function consoleRoutes(app: FastifyInstance, options: ConsoleRoutesOptions): Promise<void> {
  const { mode, folder, clusters } = options
  if (mode === 'off') return
  let files: ReadonlyMap<string, ConsoleFile> | undefined
  app.all('/', FOR_ANYONE, ({ raw }, reply) => {
    // Other clients get etcd's 404.
    if (isNavigation(raw)) reply.header('vary', 'Accept').redirect(PATH.slice(1))
    else replyNotFound(reply)
  })
  app.get(PATH.slice(0, -1), FOR_ANYONE, (_, reply) => reply.redirect('console/'))
  app.get(`${PATH}settings.json`, FOR_ANYONE, (_, reply) => {
    reply.type(JSON_TYPE).header('cache-control', 'no-cache').send(JSON.stringify({ mode, clusters }))
  })
  const handler = (request: FastifyRequest, reply: FastifyReply): unknown => {
    files ??= readFiles(folder)
    if (files.size === 0)
      return reply.code(404).type('text/plain').send('the console was not built: npm run build does it\n')
    const name = wildcardOf(request) || 'index.html'
    const file = files.get(name)
    if (file === undefined) return replyNotFound(reply)
    const { zipped, etag } = file
    reply.headers({ ...SECURITY_HEADERS, vary: 'Accept-Encoding', 'cache-control': 'no-cache', etag })
    if (request.headers['if-none-match'] === etag) return reply.code(304).send()
    const acceptsGzip = /\bgzip\b/.test(String(request.headers['accept-encoding']))
    const body = acceptsGzip ? zipped : gunzipSync(zipped)
    if (acceptsGzip) reply.header('content-encoding', 'gzip')
    reply.header('content-length', body.length)
    return reply.type(TYPES[extname(name)] ?? 'application/octet-stream').send(body)
  }
  app.route({ method: ['GET', 'HEAD'], url: `${PATH}*`, ...FOR_ANYONE, handler })
}

/** Whether the request is for a file of the console, or is one that is redirected there. */
export function isConsoleRequest(request: IncomingMessage): boolean {
  const [path = ''] = (request.url ?? '').split('?', 1)
  if (path === '/') return isNavigation(request)
  return (request.method === 'GET' || request.method === 'HEAD') && `${path}/`.startsWith(PATH)
}

/** Only browsers request HTML. */
function isNavigation({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' && headers.accept?.includes('text/html') === true
}

/** Returns the gzipped files by name. Empty if the console has not been built. */
function readFiles(folder: string): ReadonlyMap<string, ConsoleFile> {
  if (!existsSync(folder)) return new Map()
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.gz'))
  return new Map(names.map((name) => [name.slice(0, -'.gz'.length), readFile(join(folder, name))]))
}

function readFile(path: string): ConsoleFile {
  const zipped = readFileSync(path)
  return { zipped, etag: `W/"${hash('sha256', zipped, 'base64url')}"` }
}

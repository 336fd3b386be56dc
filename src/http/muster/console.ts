/**
 * The web console (`console/`): its files, and the way there from `/`.
 *
 * Owns: which headers they have, and that a member which nobody looks at reads none of them. Leaves to others: everything that the pages
 * ask for, which is the public API and nothing else.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import type { FastifyInstance } from 'fastify'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import { send, sendHead, sendNotFound } from '../response/send.ts'
import { route } from '../routing/route.ts'

/** Whether it is served, and whether its pages offer changes. */
export type ConsoleMode = 'on' | 'read-only' | 'off'

export interface ConsoleRoutesOptions {
  readonly cors: Cors
  readonly mode: ConsoleMode
  /** Where `npm run build` puts it. */
  readonly folder: string
  /** What it shows. Missing: the cluster of the member that serves it. */
  readonly clusters?: readonly { readonly name: string; readonly base: string }[]
}

const PATH = '/muster/console/'
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}
/** Nothing from anywhere else, no markup that runs, no frame around it. */
const SAFETY: HeaderPairs = [
  'Content-Security-Policy',
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options',
  'nosniff',
  'Referrer-Policy',
  'no-referrer',
]
/** Their names change with their text. */
const KEPT: HeaderPairs = ['Cache-Control', 'public, max-age=31536000, immutable']
const ASKED_ANEW: HeaderPairs = ['Cache-Control', 'no-cache']

/** Registers the routes, unless the console is off. */
export async function consoleRoutes(app: FastifyInstance, options: ConsoleRoutesOptions): Promise<void> {
  const { cors, mode, folder, clusters } = options
  if (mode === 'off') return
  let files: ReadonlyMap<string, Buffer> | undefined
  route(app, '/', '*', cors, (response, pairs, request) => {
    // Whoever asks for anything gets what etcd says; browsers ask for a page.
    const isBrowser = request.method === 'GET' && request.headers.accept?.includes('text/html') === true
    if (isBrowser) send(response, 302, pairs, ['Location', PATH.slice(1), 'Vary', 'Accept'], '')
    else sendNotFound(response, pairs)
  })
  route(app, PATH.slice(0, -1), 'GET', cors, (response, pairs) =>
    send(response, 302, pairs, ['Location', 'console/'], ''),
  )
  route(app, `${PATH}settings.json`, 'GET', cors, (response, pairs) => {
    send(response, 200, pairs, ['Content-Type', 'application/json', ...ASKED_ANEW], JSON.stringify({ mode, clusters }))
  })
  route(app, `${PATH}*`, 'GET,HEAD', cors, (response, pairs, request) => {
    files ??= readFiles(folder)
    const [path = ''] = request.url.slice(PATH.length).split('?', 1)
    const name = path === '' ? 'index.html' : path
    const zipped = files.get(name)
    if (zipped === undefined) {
      if (files.size > 0) sendNotFound(response, pairs)
      else
        send(response, 404, pairs, ['Content-Type', 'text/plain'], 'the console was not built: npm run build does it\n')
      return
    }
    const takesZipped = /\bgzip\b/.test(String(request.headers['accept-encoding']))
    const body = takesZipped ? zipped : gunzipSync(zipped)
    const type = ['Content-Type', TYPES[extname(name)] ?? 'application/octet-stream']
    const encoding = takesZipped ? ['Content-Encoding', 'gzip'] : []
    const kept = name.startsWith('parts/') ? KEPT : ASKED_ANEW
    const length = ['Vary', 'Accept-Encoding', 'Content-Length', `${body.length}`]
    sendHead(response, 200, pairs, [...type, ...SAFETY, ...kept, ...encoding, ...length])
    response.end(body)
  })
}

/** By name, compressed as they are on disk. Empty where nobody built them. */
function readFiles(folder: string): ReadonlyMap<string, Buffer> {
  if (!existsSync(folder)) return new Map()
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.gz'))
  return new Map(names.map((name) => [name.slice(0, -'.gz'.length), readFileSync(join(folder, name))]))
}

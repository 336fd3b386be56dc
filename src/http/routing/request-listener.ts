/**
 * The request listener: what every request meets first.
 *
 * Owns: the rules of HTTP, CORS, OPTIONS, odd paths (400 and 301). fastify gets the rest, with a clean path.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Cors } from '../access/cors.ts'
import { isFromAnotherSite } from '../access/csrf.ts'
import { BAD_REQUEST, type ProtocolError, protocolErrorOf } from '../request/protocol-checks.ts'
import { parseTarget } from '../request/target.ts'
import { httpDate } from '../response/date.ts'
import { EtcdResponse } from '../response/etcd-response.ts'
import { failRequest } from '../response/internal-errors.ts'
import { send, sendEarly, sendHead, TEXT_PAIRS } from '../response/send.ts'

/** Serves one request, or hands it on. */
export type Listener = (request: IncomingMessage, response: ServerResponse) => void

/** Builds the listener. @param rest fastify's handler. @param isClosing Whether connections shall end after their answer. */
export function requestListener(cors: Cors, rest: Listener, isClosing: () => boolean): Listener {
  const serve: Listener = (request, response) => {
    if (isClosing()) response.shouldKeepAlive = false
    const breach = protocolErrorOf(request)
    if (breach !== undefined) {
      sendRefused(response, breach)
      return
    }
    const pairs = cors.pairs(request)
    if (response instanceof EtcdResponse) response.cors = pairs
    if (isFromAnotherSite(request, pairs.length > 0)) {
      sendEarly(response, 403, TEXT_PAIRS, 'a page of another site may change nothing here: see --cors\n')
      return
    }
    const url = request.url ?? '/'
    if (url === '*') {
      sendStar(response, request.method === 'OPTIONS')
      return
    }
    const target = parseTarget(url)
    if (request.method === 'OPTIONS' && target.kind !== 'bad') {
      send(response, 200, [], '')
      request.resume()
      return
    }
    switch (target.kind) {
      case 'bad':
        sendRefused(response, BAD_REQUEST)
        return
      case 'moved':
        sendMoved(request, response, target.location, target.html)
        return
      case 'path': {
        const { path, query } = target
        if (url.charCodeAt(0) !== 47 || /[%#]/.test(url)) request.url = routed(path, query)
        rest(request, response)
      }
    }
  }
  return (request, response) => {
    try {
      serve(request, response)
    } catch (error) {
      failRequest(response, error)
    }
  }
}

/** The target as the router finds it: `%2F` is a slash like any other. */
function routed(path: string, query: string): string {
  const clean = encodeURI(path).replace(/[?#]/g, encodeURIComponent)
  return query === '' ? clean : `${clean}?${query}`
}

/** As etcd's HTTP library answers what it cannot accept: no headers of ours, and the connection closes. */
function sendRefused(response: ServerResponse, { status, reason, body }: ProtocolError): void {
  response.sendDate = false
  response.shouldKeepAlive = false
  response.removeHeader('Transfer-Encoding')
  response.writeHead(status, reason, ['Content-Type', 'text/plain; charset=utf-8', 'Connection', 'close'])
  response.end(body)
}

/** The target `*` is the server itself: there is nothing to it but OPTIONS. */
function sendStar(response: ServerResponse, isOptions: boolean): void {
  const date = ['Date', httpDate()]
  response.sendDate = false
  if (isOptions) {
    response.removeHeader('Connection')
    response.writeHead(200, ['Content-Length', '0', ...date])
  } else {
    response.shouldKeepAlive = false
    response.writeHead(400, ['Connection', 'close', ...date, 'Content-Length', '0'])
  }
  response.end()
}

function sendMoved(request: IncomingMessage, response: ServerResponse, location: string, html: string): void {
  request.resume()
  const isGet = request.method === 'GET'
  if (!isGet && request.method !== 'HEAD') {
    send(response, 301, ['Location', location], '')
    return
  }
  const pairs = ['Content-Type', 'text/html; charset=utf-8', 'Location', location]
  if (isGet) {
    send(response, 301, pairs, `<a href="${html}">Moved Permanently</a>.\n\n`)
    return
  }
  sendHead(response, 301, pairs)
  response.end()
}

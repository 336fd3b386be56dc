/**
 * The first handler of every `node:http` request. It handles protocol errors, CORS, CSRF, OPTIONS, and invalid or unclean paths (400 and
 * 301).
 *
 * All other requests go to fastify, with a clean path.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Cors } from '../access/cors.ts'
import { isFromAnotherSite } from '../access/csrf.ts'
import { BAD_REQUEST, type ProtocolError, protocolErrorOf } from '../request/protocol-checks.ts'
import { parseTarget } from '../request/target.ts'
import { httpDate } from '../response/date.ts'
import { EtcdResponse } from '../response/etcd-response.ts'
import { failRequest } from '../response/internal-errors.ts'
import { send, sendAndClose, sendHead, TEXT_HEADERS } from '../response/send.ts'

/** Serves one request, or passes it on. */
export type HttpListener = (request: IncomingMessage, response: ServerResponse) => void

/**
 * Builds the listener.
 * @param next fastify's handler.
 */
export function requestListener(cors: Cors, next: HttpListener): HttpListener {
  const serve: HttpListener = (request, response) => {
    const violation = protocolErrorOf(request)
    if (violation !== undefined) {
      sendProtocolError(response, violation)
      return
    }
    const headers = cors.headersFor(request)
    if (response instanceof EtcdResponse) response.cors = headers
    if (isFromAnotherSite(request, headers.length > 0)) {
      sendAndClose(response, 403, TEXT_HEADERS, 'a page of another site may change nothing here: see --cors\n')
      return
    }
    const url = request.url ?? '/'
    if (url === '*') {
      respondToAsterisk(response, request.method === 'OPTIONS')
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
        sendProtocolError(response, BAD_REQUEST)
        return
      case 'moved':
        sendRedirect(request, response, target.location, target.html)
        return
      case 'path': {
        const { path, query } = target
        if (url.charCodeAt(0) !== 47 || /[%#]/.test(url)) request.url = toRouterUrl(path, query)
        next(request, response)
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

/** Re-encodes the decoded target for the router, so that `%2F` acts as an ordinary slash. */
function toRouterUrl(path: string, query: string): string {
  const clean = encodeURI(path).replace(/[?#]/g, encodeURIComponent)
  return query === '' ? clean : `${clean}?${query}`
}

/** Rejects a request as etcd's HTTP library does: without our usual headers, and closing the connection. */
function sendProtocolError(response: ServerResponse, { status, reason, body }: ProtocolError): void {
  response.sendDate = false
  response.shouldKeepAlive = false
  response.removeHeader('Transfer-Encoding')
  response.writeHead(status, reason, ['Content-Type', 'text/plain; charset=utf-8', 'Connection', 'close'])
  response.end(body)
}

/** The target `*` refers to the server itself, and supports only OPTIONS. */
function respondToAsterisk(response: ServerResponse, isOptions: boolean): void {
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

function sendRedirect(request: IncomingMessage, response: ServerResponse, location: string, html: string): void {
  request.resume()
  const isGet = request.method === 'GET'
  if (!isGet && request.method !== 'HEAD') {
    send(response, 301, ['Location', location], '')
    return
  }
  const headers = ['Content-Type', 'text/html; charset=utf-8', 'Location', location]
  if (isGet) {
    send(response, 301, headers, `<a href="${html}">Moved Permanently</a>.\n\n`)
    return
  }
  sendHead(response, 301, headers)
  response.end()
}

/**
 * The fastify instance, built after the ports are open.
 *
 * Owns: when that is. Building it takes a twentieth of a restart, and the key space does not need it. Leaves to others: its routes (`app.ts`).
 */
import { createServer } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { failRequest } from '../response/internal-errors.ts'
import { type AppOptions, buildApp } from './app.ts'
import type { Listener } from './request-listener.ts'

/** If no request needs it sooner. Later, building it would hold up a member that is in full use. Milliseconds. */
const BUILD_AFTER_MS = 100

export class LazyApp {
  readonly #options: Omit<AppOptions, 'makeServer'>
  #building: Promise<FastifyInstance> | undefined
  /** Set once the routes are ready. */
  #handler: Listener | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: Omit<AppOptions, 'makeServer'>) {
    this.#options = options
  }

  readonly serve: Listener = (request, response) => {
    if (this.#handler !== undefined) {
      this.#handler(request, response)
      return
    }
    this.#build()
      .then(() => {
        // A route would wait in vain for the end of a connection that has ended meanwhile.
        if (!request.socket.destroyed) this.serve(request, response)
      })
      .catch((error: unknown) => failRequest(response, error))
  }

  /** A port was opened. */
  buildSoon(): void {
    this.#timer ??= setTimeout(() => void this.#build(), BUILD_AFTER_MS).unref()
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    await (await this.#building)?.close()
  }

  #build(): Promise<FastifyInstance> {
    this.#building ??= this.#buildOnce()
    return this.#building
  }

  async #buildOnce(): Promise<FastifyInstance> {
    let handler: Listener | undefined
    const makeServer: AppOptions['makeServer'] = (given) => {
      handler = given
      return createServer()
    }
    const app = buildApp({ ...this.#options, makeServer })
    await app.ready()
    this.#handler = handler
    return app
  }
}

/** Every route that a member can serve, as it is registered. */
import type { RouteOptions } from 'fastify'
import { HttpServer } from '../src/http/server.ts'

export async function registeredRoutes(): Promise<readonly RouteOptions[]> {
  // No request is made, so nothing stands behind the routes.
  const nothing = {} as never
  const server = new HttpServer({
    member: nothing,
    log: nothing,
    cluster: nothing,
    folder: nothing,
    consul: nothing,
    console: { mode: 'on', folder: '' },
    legacyEndpoints: true,
  })
  const routes: RouteOptions[] = []
  await server.app.addHook('onRoute', (route) => void routes.push({ ...route })).ready()
  await server.close(0)
  return routes
}

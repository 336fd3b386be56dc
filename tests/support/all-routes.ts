/**
 * Lists every path that a member serves to clients. The list comes from the route definitions, so a new route is included automatically.
 */
import { registeredRoutes } from '../../scripts/routes.ts'

/** Their paths, those of 0.4 too; parameters have a value. The key space comes first. */
export async function allRoutes(): Promise<readonly string[]> {
  return [...new Set((await registeredRoutes()).map(({ url }) => url.replace(/:\w+|\*/g, 'x')))]
}

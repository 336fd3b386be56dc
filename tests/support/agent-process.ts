/**
 * Runs `muster register` and the other agents as real processes.
 *
 * Starts them against the given servers, with their own directory for sockets. Contains no assertions.
 */

import { join } from 'node:path'
import { type Child, NODE } from './child.ts'
import { MUSTER } from './commands.ts'
import { startChild } from './scratch.ts'

/** Starts `muster …`. @param folder for its control socket */
export function startMuster(folder: string, endpoints: readonly string[], args: readonly string[]): Child {
  return startChild(NODE, [MUSTER, ...args], {
    env: { MUSTER_ENDPOINTS: endpoints.join(','), MUSTER_RUNTIME_DIR: join(folder, 'run') },
  })
}

/** Runs `muster …` to its end; its standard output. Throws when its status is not 0. */
export async function runMuster(
  folder: string,
  endpoints: readonly string[],
  args: readonly string[],
): Promise<string> {
  const child = startMuster(folder, endpoints, args)
  const { code } = await child.exited
  if (code !== 0) throw new Error(`muster ${args.join(' ')} ended with ${code}: ${child.stderr}`)
  return child.stdout
}

/**
 * SIGQUIT for the command beside an agent.
 *
 * nginx and php-fpm close their ports on it and end, so their addresses have to go first. Java only prints its threads. So the instances are
 * drained, and those that go on serving are put back.
 */

import { connectTo } from '../../../src/agents/ambassador/relay.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import { pause } from '../../../src/platform/backoff.ts'
import type { ChildCommand } from '../cli/child-command.ts'

/** After the signal, until it is looked whether the command goes on serving. */
const SURVIVED_MS = 5_000
const CONNECT_MS_MAX = 2_000

interface QuitOptions {
  readonly lingerMs: number
  readonly drainMsMax: number
  /** Aborted when the agent ends. */
  readonly over: AbortSignal
}

export async function passOnQuit(
  agent: Agent,
  command: ChildCommand,
  { lingerMs, drainMsMax, over }: QuitOptions,
): Promise<void> {
  const instances = agent.undrained
  const drained = Promise.allSettled(instances.map(({ name, id }) => agent.drain(name, id, true)))
  await Promise.race([drained, pause(drainMsMax, over)])
  await pause(lingerMs, over)
  command.kill('SIGQUIT')
  await pause(SURVIVED_MS, over)
  await Promise.allSettled(
    instances.map(async (instance) => {
      over.throwIfAborted()
      if (instance.proto === 'tcp') (await connectTo(instance, CONNECT_MS_MAX, over)).destroy()
      await agent.drain(instance.name, instance.id, false)
    }),
  )
}

/**
 * Opens the status interfaces of a registration agent: its metrics endpoint, status file and control socket. Through the socket, a nested
 * supervisor can request a hold, which keeps the address out of service discovery.
 */
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import { ControlServer } from '../../../src/agents/register/control.ts'
import { StatusFile } from '../../../src/agents/register/status-file.ts'
import { serveAgentStatus } from '../../../src/agents/register/status-pages.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { runtimeFolder } from '../cli/runtime-folder.ts'
import type { AgentFlags } from './agent-flags.ts'

/**
 * Call this before the program starts, so that a mistake in the flags leaves nothing running. @returns the path of the control socket, if
 * there is one.
 */
export async function openStatusInterfaces(
  stack: AsyncDisposableStack,
  flags: AgentFlags,
  agent: Agent,
  supervisor: Supervisor | undefined,
  log: AgentLog,
): Promise<string | undefined> {
  const close = (statusInterface: { close(): Promise<void> }): Promise<void> =>
    statusInterface.close().catch((error: unknown) => log.warn({ err: error }, 'could not end in order'))
  if (flags.metricsAddr !== undefined) stack.adopt(await serveAgentStatus(flags.metricsAddr, agent), close)
  if (flags.statusFile !== undefined) stack.adopt(new StatusFile(flags.statusFile, agent, log), close)
  const control = flags.once === true ? undefined : await ControlServer.open(runtimeFolder(), agent, log)
  if (control === undefined) return undefined
  control.onHoldRequest = supervisor?.keepUnlisted.bind(supervisor)
  return stack.adopt(control, close).path
}

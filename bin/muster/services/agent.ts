/**
 * `muster agent`: drains instances, triggers a resync, or prints the status of the agents on this machine.
 * `src/agents/register/control-client.ts` finds and contacts them.
 */

import type { Command } from 'commander'
import { drainViaAgent, fetchAgentReports, resyncAll } from '../../../src/agents/register/control-client.ts'
import { printNotice, runCommand } from '../cli/exit.ts'
import { print, printLine } from '../cli/output.ts'
import { runtimeFolder } from '../cli/runtime-folder.ts'

const HELP = `
Agents are the muster run, register and registrator processes that run as this user. Their sockets are in
$MUSTER_RUNTIME_DIR, otherwise in $XDG_RUNTIME_DIR/muster, otherwise in /tmp/muster-UID.

This drain works while the store is unreachable, and ends with the agent. "muster drain" works from any machine, and
lasts until "muster undrain".

Examples:
  muster agent status
  muster agent drain web
  muster agent drain web host1:web:8080
  muster agent undrain web`

export function addAgent(program: Command): void {
  const agent = program
    .command('agent')
    .description('control the agents that register services on this machine')
    .addHelpText('after', HELP)
  for (const verb of ['drain', 'undrain'] as const) {
    agent
      .command(verb)
      .description(
        verb === 'drain' ? 'take an instance out of service, without stopping it' : 'put an instance back into service',
      )
      .argument('<NAME>', 'name of the service')
      .argument('[ID]', 'id or HOST:PORT, if several instances run here')
      .action((name: string, id: string | undefined) => runCommand(() => drain(name, id, verb === 'drain')))
  }
  agent
    .command('resync')
    .description('check the registered keys now, and repair them')
    .action(() =>
      queryAllAgents(async (onNoResponse) => {
        const count = await resyncAll(runtimeFolder(), onNoResponse)
        print(`${count} agents were told`)
        return count
      }),
    )
  agent
    .command('status')
    .description('print the status of all agents as JSON, even while the store is unreachable')
    .action(() =>
      queryAllAgents(async (onNoResponse) => {
        const agents = (await fetchAgentReports(runtimeFolder(), onNoResponse)).map(({ report }) => report)
        print(JSON.stringify({ agents }, undefined, 2))
        return agents.length
      }),
    )
}

async function drain(name: string, id: string | undefined, drained: boolean): Promise<number> {
  const { status, body } = await drainViaAgent(runtimeFolder(), name, id, drained)
  if (status === 200) {
    printLine(`${body['id']}: ${body['status']}`)
    return 0
  }
  printNotice(body.message ?? `status ${status}`)
  return 1
}

/** Fails unless there is at least one agent and all agents respond. @param query Returns the number of agents that responded. */
function queryAllAgents(query: (onNoResponse: (path: string) => void) => Promise<number>): Promise<void> {
  return runCommand(async () => {
    const unresponsive: string[] = []
    const count = await query((path) => unresponsive.push(path))
    for (const path of unresponsive) printNotice(`the agent at ${path} does not answer`)
    return count > 0 && unresponsive.length === 0 ? 0 : 1
  })
}

/**
 * Creates the program supervisor for `muster env` and `muster render`. These commands register no service instance. If one runs under
 * `muster register`, its supervisor has that outer agent withdraw the address from service discovery when needed.
 */
import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import { AGENT_VARIABLE, OuterListing } from '../../../src/agents/supervisor/outer-listing.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { type GroupFlags, healthCheckOf, START_TIMEOUT_MS_DEFAULT } from './group-flags.ts'
import { type KillFlags, stopSettingsOf } from './program-flags.ts'

/** @param argv Empty if the program is not started by this process. */
export function createSupervisor(flags: GroupFlags & KillFlags, argv: readonly string[], log: AgentLog): Supervisor {
  const check = healthCheckOf(flags)
  const program = argv.length === 0 ? undefined : { argv, label: argv[0], leftoverMs: flags.killTimeout }
  const outerAgentSocket = process.env[AGENT_VARIABLE]
  return new Supervisor({
    program,
    check,
    log,
    listing: program && outerAgentSocket ? new OuterListing(outerAgentSocket, log) : undefined,
    settings: {
      ...stopSettingsOf(flags),
      check: check === undefined ? 'none' : 'for rollouts',
      startTimeoutMs: flags.startTimeout ?? START_TIMEOUT_MS_DEFAULT,
    },
  })
}

/** The supervisor as `muster env` and `muster render` set it. They list nothing, unless `muster register` runs them. */
import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import { AGENT_VARIABLE, OuterListing } from '../../../src/agents/supervisor/outer-listing.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { type GroupFlags, healthCheckOf, START_MS_DEFAULT } from './group-flags.ts'
import { type KillFlags, stopSettingsOf } from './program-flags.ts'

/** @param argv Empty: something else runs the program. */
export function supervisorOf(flags: GroupFlags & KillFlags, argv: readonly string[], log: AgentLog): Supervisor {
  const check = healthCheckOf(flags)
  const program = argv.length === 0 ? undefined : { argv, label: argv[0], leftoverMs: flags.killTimeout }
  const outer = process.env[AGENT_VARIABLE]
  return new Supervisor({
    program,
    check,
    log,
    listing: program && outer ? new OuterListing(outer, log) : undefined,
    settings: {
      ...stopSettingsOf(flags),
      check: check === undefined ? 'none' : 'for rollouts',
      startMs: flags.startTimeout ?? START_MS_DEFAULT,
    },
  })
}

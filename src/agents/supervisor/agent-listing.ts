/** The listing of a supervisor that registers its program itself. */
import { formatAddress } from '../../catalog/names.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ListingState } from '../../lifecycle/types.ts'
import type { Agent } from '../register/agent.ts'
import type { HealthCheck } from '../register/checks/check.ts'
import { checkName } from '../register/checks/reason.ts'
import { AGENT_VARIABLE } from './outer-listing.ts'
import type { Listing } from './supervisor.ts'

/** @param deregisters False: at the end the keys are left to their TTL. @param check The supervisor's, to name it in the record. */
export function agentListing(agent: Agent, deregisters: boolean, check?: HealthCheck): Listing {
  return {
    async show(presence: ListingState) {
      if (presence.kind === 'deregister') return void (await agent.close(deregisters, presence.crash))
      const named = check && { check: checkName(check.target) }
      if (presence.kind === 'unlist')
        agent.override({ status: presence.status, reason: presence.reason, ...(presence.isByCheck && named) })
      else if (presence.warning === undefined) agent.override(undefined)
      else agent.override({ status: 'warning', reason: presence.warning, ...named })
      await agent.settled()
    },
  }
}

/** What a program is told of its agent, and of its instance if it has just one. */
export function serviceVariables(
  instances: readonly Pick<ServiceInstance, 'name' | 'id' | 'host' | 'port'>[],
  socketPath: string | undefined,
): NodeJS.ProcessEnv {
  const only = instances.length === 1 ? instances[0] : undefined
  return {
    [AGENT_VARIABLE]: socketPath,
    ...(only && {
      MUSTER_SERVICE_NAME: only.name,
      MUSTER_SERVICE_ID: only.id,
      MUSTER_SERVICE_PORT: String(only.port),
      MUSTER_SERVICE_ADDRESS: formatAddress(only),
    }),
  }
}

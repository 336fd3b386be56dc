/**
 * The `ServiceListing` of a supervisor that registers its program itself, through a registration agent. It puts the program's address into
 * service discovery, and takes it out.
 */
import { formatAddress } from '../../catalog/names.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ListingState } from '../../lifecycle/types.ts'
import type { Agent } from '../register/agent.ts'
import type { HealthCheck } from '../register/checks/check.ts'
import { checkName } from '../register/checks/kinds.ts'
import { AGENT_VARIABLE } from './outer-listing.ts'
import type { ServiceListing } from './supervisor.ts'

/**
 * @param deregisters If false, the keys are left to expire at shutdown. @param check The supervisor's check, which is named in the
 * instance's record.
 */
export function agentListing(agent: Agent, deregisters: boolean, check?: HealthCheck): ServiceListing {
  return {
    async publish(state: ListingState) {
      if (state.kind === 'deregister') return void (await agent.close(deregisters, state.crash))
      const checkField = check && { check: checkName(check.target) }
      if (state.kind === 'unlist') {
        const { status, reason, isByCheck, isStarting = false } = state
        agent.overrideStatus({ status, reason, isStarting, ...(isByCheck && checkField) })
      } else if (state.warning === undefined) agent.overrideStatus(undefined)
      else agent.overrideStatus({ status: 'warning', reason: state.warning, ...checkField })
      await agent.untilStored()
    },
  }
}

/** The environment variables that give a program its agent's socket, and the details of its instance if it has exactly one. */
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

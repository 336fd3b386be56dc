/** One run of `muster init`: it gathers the inputs, plans with `src/init/`, and applies or prints the actions. */
import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { ADMIN_FOLDER, CONNECTION_FILE, RECORD_FILE } from '../../../src/client/cluster/new-member.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { applyActions, describeActions } from '../../../src/init/apply.ts'
import { issue } from '../../../src/init/certificate-authority.ts'
import { changeFile, DISK, drawFreshValues, PARSERS } from '../../../src/init/machine.ts'
import type { ClusterAction, Plan } from '../../../src/init/plan/draft.ts'
import type { InitRequest, PlanInputs } from '../../../src/init/plan/inputs.ts'
import { planInit } from '../../../src/init/plan/plan.ts'
import { NotLoadedError } from '../../../src/init/plan/replace-ca.ts'
import { readCluster } from '../../../src/init/read-cluster.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { NotReadyError, retryWhileNotReady } from '../cluster/retry.ts'
import { printLines } from '../config/shared.ts'
import { postAccess, requestJson } from '../users/access-api.ts'

/** Members check their files for changes once a second. */
const RELOAD_TIMEOUT_MS = 5000
/** The cluster refuses changes of its members for some seconds after one has connected. */
const MEMBERSHIP_RETRY_MS_MAX = 60_000

export interface Connection {
  readonly client: ClusterClient
  readonly options: ClientOptions
}

/** @param connection Undefined for a new cluster. @returns the exit status. */
export async function runInit(
  request: InitRequest,
  connection: Connection | undefined,
  isDryRun: boolean,
): Promise<number> {
  const isAdoption = request.mode.kind === 'adopt'
  const { inputs, plan: firstPlan } = await planOnceLoaded(request, connection)
  if (isDryRun) {
    const lines = [...(isAdoption ? ['give root a new token'] : []), ...describeActions(firstPlan.actions)]
    for (const notice of firstPlan.notices) printNotice(notice)
    printLines(lines.length > 0 ? lines : ['Nothing to change.', ...firstPlan.instructions])
    return lines.length > 0 ? EXIT.differs : EXIT.done
  }
  // Only the cluster can make a token. It is asked once the first plan has shown that the token can be saved.
  const rootToken = isAdoption && connection !== undefined ? await createRootToken(connection.client) : undefined
  const plan = rootToken === undefined ? firstPlan : planInit({ ...inputs, fresh: { ...inputs.fresh, rootToken } })
  await apply(plan, connection)
  printLines(plan.instructions.length > 0 ? plan.instructions : ['All folders agree with the description.'])
  return EXIT.done
}

/**
 * Puts the hash of root's new token into the members' folders, where a restore reads it. Does nothing unless `file` is the connection file
 * of an admin folder. @throws if the folders cannot be updated, so that a script does not go on to revoke the old token.
 */
export async function propagateRootToken(file: string, connection: Connection): Promise<void> {
  const directory = dirname(dirname(resolve(file)))
  if (
    resolve(file) !== join(directory, ADMIN_FOLDER, CONNECTION_FILE) ||
    !existsSync(join(directory, ADMIN_FOLDER, RECORD_FILE))
  )
    return
  const { plan } = await planOnceLoaded({ directory, mode: { kind: 'refresh' } }, connection)
  await apply(plan, connection)
  for (const instruction of plan.instructions) printNotice(instruction)
  printNotice("once the members' folders are on their machines, this token also works after a restore")
}

function planOnceLoaded(
  request: InitRequest,
  connection: Connection | undefined,
): Promise<{ inputs: PlanInputs; plan: Plan }> {
  return retryWhileNotReady({ wait: RELOAD_TIMEOUT_MS }, async () => {
    const cluster =
      connection === undefined
        ? { members: undefined, whyNoMembers: '', answers: [] }
        : await readCluster(connection.client, connection.options)
    const inputs = { request, cluster, files: DISK, parsers: PARSERS, fresh: await drawFreshValues() }
    try {
      return { inputs, plan: planInit(inputs) }
    } catch (error) {
      throw error instanceof NotLoadedError ? new NotReadyError(error.message) : error
    }
  })
}

async function apply({ actions, notices }: Plan, connection: Connection | undefined): Promise<void> {
  await applyActions(actions, {
    issue,
    changeFile,
    changeMembers: async (action) => connection && changeMembers(connection.client, action),
  })
  for (const notice of notices) printNotice(notice)
}

function changeMembers({ members }: ClusterClient, action: ClusterAction): Promise<unknown> {
  return retryWhileNotReady({ wait: MEMBERSHIP_RETRY_MS_MAX }, async () => {
    try {
      await (action.kind === 'addMember' ? members.add(action.peerURLs) : members.remove(action.id))
    } catch (error) {
      throw error instanceof ApiError && error.condition === 'MUSTER_MEMBERS_UNSETTLED'
        ? new NotReadyError(error.sentence)
        : error
    }
  })
}

async function createRootToken(client: ClusterClient): Promise<string> {
  const add = () =>
    requestJson<{ token: string }>(client, 'POST', 'tokens', { user: 'root', note: 'from muster init --adopt' })
  const { token } = await add().catch(async (error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
    await postAccess(client, { users: [{ user: 'root', roles: ['root'] }], roles: [] })
    return add()
  })
  return token
}

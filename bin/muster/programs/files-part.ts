/** The part of the pipeline that writes files from templates. It is loaded only if there are templates, to save memory. */
import { RenderAgent, type RenderAgentOptions } from '../../../src/agents/render/agent.ts'
import { renderPages } from '../../../src/agents/render/status-pages.ts'
import { SYSTEM_RESOLVER } from '../../../src/agents/render/system-resolver.ts'
import type { RolloutGroup } from '../../../src/agents/rollout/group.ts'
import type { ProgramConfiguration } from '../../../src/agents/run/configuration.ts'
import { FileRollback } from '../../../src/agents/run/file-rollback.ts'
import { serveStatus } from '../../../src/agents/status-server.ts'
import type { StoreHealth } from '../../../src/agents/store-health.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import type { HostPort } from '../../../src/catalog/names.ts'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import type { SignalHandlers } from './signals.ts'

export interface FilesPart extends Pick<RenderAgentOptions, 'load'> {
  /** `once` renders one time, `every` polls at `intervalMs`, and `follow` watches the keys. */
  readonly mode: 'once' | 'every' | 'follow'
  readonly intervalMs?: number
  readonly noop?: boolean
  readonly syncOnly?: boolean
  readonly keepStageFile?: boolean
  /** SIGHUP reads the directory again, and does not go to the program. */
  readonly rereadsOnHangup?: boolean
  /** A crash within this time of a restart puts the last good files back. */
  readonly rollbackMs?: number | undefined
  readonly statusAddr?: HostPort | undefined
}

interface FilesContext extends Pick<RenderAgentOptions, 'source' | 'cache' | 'log'> {
  readonly prefixes: readonly string[]
  readonly configuration: ProgramConfiguration
  readonly supervisor: Supervisor
  readonly group: RolloutGroup | undefined
  readonly signals: SignalHandlers
  readonly storeHealth: StoreHealth
  readonly hasLogin: boolean
}

/** Starts the program when all files are written, and keeps them up to date until it ends. @returns false if `once` has failed. */
export async function renderFiles(
  part: FilesPart,
  context: FilesContext,
  stack: AsyncDisposableStack,
): Promise<boolean> {
  const { mode, intervalMs = 0, noop = false, syncOnly = false, keepStageFile = false, rollbackMs, statusAddr } = part
  const { configuration, supervisor, group, hasLogin, log } = context
  const { shutdownSignal } = supervisor
  const notifyChild = supervisor.hasProgram ? configuration.fileChanged.bind(configuration) : undefined
  const agent = new RenderAgent({
    ...context,
    load: part.load,
    rolloutGate: configuration,
    extraPaths: context.prefixes,
    settings: {
      ...{ noop, syncOnly, keepStageFile, hasLogin, log },
      isInGroup: group !== undefined,
      rollback: rollbackMs === undefined ? undefined : { settleMs: rollbackMs },
      host: { env: inheritedEnv(), nowMs: Date.now, resolver: SYSTEM_RESOLVER, utc: false },
      reloadPorts: { notifyChild, env: inheritedEnv() },
    },
  })
  const isOnTrial = (): boolean => group?.isOnTrial === true
  configuration.useFiles(
    agent,
    rollbackMs === undefined ? undefined : new FileRollback(supervisor, agent, rollbackMs, isOnTrial),
  )
  if (mode !== 'once' && part.rereadsOnHangup === true)
    context.signals.on(['SIGHUP'], () => void agent.reloadDirectory(mode, shutdownSignal))
  if (statusAddr !== undefined) {
    const server = stack.adopt(await serveStatus(statusAddr, renderPages(agent, context.storeHealth)), (one) =>
      one.close(),
    )
    log.info({ port: server.port }, 'serving the status')
  }
  if (mode === 'once') {
    const isComplete = await agent.renderOnce(shutdownSignal)
    if (isComplete) await configuration.start()
    return isComplete
  }
  void agent.ready.then(() => configuration.start())
  await (mode === 'every' ? agent.poll(intervalMs, shutdownSignal) : agent.follow(shutdownSignal))
  return true
}

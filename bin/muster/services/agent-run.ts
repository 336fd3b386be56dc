/**
 * The life of an agent's process, whatever feeds it: from its first announcement to its exit status.
 *
 * Owns: client, control socket, reports, signals, and the order at the end: nobody is routed here any more, then the command is
 * told to end. Leaves to others: which services (`register.ts`, `registrator.ts`).
 */

import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import { Agent, STORE_REQUESTS_MAX } from '../../../src/agents/register/agent.ts'
import { clientStore, requestTimeoutMs } from '../../../src/agents/register/client-store.ts'
import { Control } from '../../../src/agents/register/control.ts'
import type { KeyStore } from '../../../src/agents/register/ports.ts'
import { StatusFile } from '../../../src/agents/register/status-file.ts'
import { serveAgentStatus } from '../../../src/agents/register/status-pages.ts'
import type { AnnounceSettings } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { pause } from '../../../src/platform/backoff.ts'
import type { ChildCommand } from '../cli/child-command.ts'
import type { CommandLog } from '../cli/log.ts'
import { type AgentFlags, runtimeFolder } from './agent-flags.ts'
import { passOnQuit } from './quit-signal.ts'

/** What an agent's services come from. */
export interface Feed {
  /** Begins to announce; resolves when everything that is there now has been taken up. */
  begin(): Promise<void>
  /** SIGHUP; undefined: the signal is the command's. */
  readonly reload: (() => void) | undefined
  /** Looks again, beside what the agent does itself for SIGUSR1. */
  resync(): void
  /** Follows no more; called before anything is removed. */
  end(): Promise<void>
  /** Gives up what kept others off; called after everything was removed. */
  release(): Promise<void>
}

/** What a feed is given. */
export interface AgentParts {
  readonly agent: Agent
  readonly store: KeyStore
  readonly log: AgentLog
  /** Aborted when the process is told to end. */
  readonly signal: AbortSignal
}

export interface AgentRun {
  readonly log: CommandLog
  readonly flags: AgentFlags
  readonly settings: AnnounceSettings
  readonly connection: ClientOptions
  readonly feed: (parts: AgentParts) => Feed
  /** Starts the command that runs beside, if there is one. */
  readonly beside: (() => ChildCommand) | undefined
  /** Between removing and telling the command to end: those who read slowly go on to be served. Milliseconds. */
  readonly lingerMs: number
  /** What an earlier agent left as well stays so until a check says otherwise. */
  readonly takesOver?: boolean
}

/** Signals that end an agent. */
const ENDING = ['SIGTERM', 'SIGINT'] as const
/** Signals that are the command's alone, where there is one. */
const PASSED_ON = ['SIGUSR1', 'SIGUSR2', 'SIGWINCH', 'SIGHUP'] as const

/** For so long the end of a command is waited for that may not be signalled. */
const UNSIGNALLED_MS_MAX = 5_000

type End =
  | { readonly by: 'signal'; readonly signal: NodeJS.Signals }
  | { readonly by: 'command'; readonly status: number }

/** Runs until it is told to end, or its command ends; the exit status. @throws what beginning throws. */
export async function runAgent({
  log,
  flags,
  settings,
  connection,
  feed,
  beside,
  lingerMs,
  takesOver = false,
}: AgentRun): Promise<number> {
  await using client = new MusterClient({
    ...connection,
    logger: log,
    connectionsMax: 2 * STORE_REQUESTS_MAX,
    lean: true,
  })
  const store = clientStore(client, requestTimeoutMs(settings.refreshMs))
  const looksFirst = flags.once === true
  const follow = looksFirst ? undefined : client.followTogether.bind(client)
  const agent = new Agent({ store, settings, log, follow, shutdownMs: flags.shutdownTimeout, looksFirst, takesOver })
  const over = new AbortController()
  const source = feed({ agent, store, log, signal: over.signal })
  const signals = new Signals()
  let closing: Promise<unknown> = Promise.resolve()
  const reports: { close(): Promise<void> }[] = []
  let removes = flags.deregisterOnExit
  let running: ChildCommand | undefined
  try {
    const ended = Promise.withResolvers<End>()
    for (const signal of ENDING) signals.on(signal, () => ended.resolve({ by: 'signal', signal }))
    // Before the command: whoever is told of a mistake must not find it running with nobody beside it.
    if (flags.metricsAddr !== undefined) reports.push(await serveAgentStatus(flags.metricsAddr, agent))
    if (flags.statusFile !== undefined) reports.push(new StatusFile(flags.statusFile, agent, log))
    const control = flags.once === true ? undefined : await Control.open(runtimeFolder(), agent, log)
    if (control !== undefined) reports.push(control)
    const started = beside?.()
    if (started?.hasStarted === false) return await started.exited
    running = started
    if (started !== undefined) {
      for (const signal of PASSED_ON) signals.on(signal, () => started.kill(signal))
      signals.on('SIGQUIT', () => {
        if (flags.deregisterOnExit)
          void passOnQuit(agent, started, { lingerMs, drainMsMax: flags.shutdownTimeout, over: over.signal })
        else started.kill('SIGQUIT')
      })
      void started.exited.then((status) => ended.resolve({ by: 'command', status }))
    } else {
      signals.on('SIGQUIT', () => ended.resolve({ by: 'signal', signal: 'SIGQUIT' }))
      signals.on('SIGUSR1', () => resync(agent, source))
      signals.on('SIGUSR2', () => log.info({ instances: agent.status }, 'state'))
      signals.on('SIGHUP', () => log.info({}, 'nothing to read again'))
    }
    if (source.reload !== undefined) signals.on('SIGHUP', source.reload)

    const begun = source.begin()
    begun.catch(() => {})
    const first = await Promise.race([ended.promise, begun.then(() => undefined)])
    if (flags.once === true && first === undefined) {
      await Promise.race([agent.settled(), ended.promise])
      removes = false
      return 0
    }
    const end = first ?? (await ended.promise)
    over.abort(new Error('told to end'))
    await source.end()
    closing = agent.close(flags.deregisterOnExit)
    await closing
    if (end.by === 'command') return end.status
    if (running === undefined) return 0
    return await endCommand(running, end.signal, lingerMs, signals)
  } catch (error) {
    await source.end()
    closing = agent.close(removes)
    await closing
    if (running !== undefined) await endCommand(running, 'SIGTERM', lingerMs, signals)
    throw error
  } finally {
    over.abort(new Error('over'))
    signals.end()
    // Each gets its turn, whatever became of the others: what stays open would keep the process.
    const ends = await Promise.allSettled([source.end(), closing.then(() => agent.close(removes))])
    const last = await Promise.allSettled([source.release(), ...reports.map((report) => report.close())])
    for (const end of [...ends, ...last])
      if (end.status === 'rejected') log.error({ err: end.reason }, 'could not end in order')
  }
}

function resync(agent: Agent, source: Feed): void {
  agent.resync()
  source.resync()
}

/** Tells the command to end, now that nobody is sent to it; its exit status. */
async function endCommand(
  running: ChildCommand,
  signal: NodeJS.Signals,
  lingerMs: number,
  signals: Signals,
): Promise<number> {
  const again = Promise.withResolvers<void>()
  for (const name of ENDING) {
    signals.on(name, () => {
      again.resolve()
      running.kill(name)
    })
  }
  const over = new AbortController()
  await Promise.race([pause(lingerMs, over.signal), again.promise, running.exited])
  over.abort()
  // Ctrl-C on a terminal has reached the command already; a second one would be taken for impatience.
  if ((signal === 'SIGINT' && running.sharesTerminal) || running.kill(signal)) return running.exited
  const ended = new AbortController()
  const status = await Promise.race([running.exited, pause(UNSIGNALLED_MS_MAX, ended.signal).then(() => 1)])
  ended.abort()
  running.abandon()
  return status
}

/** Handlers of this process's signals, one for each; the last one counts. */
class Signals {
  readonly #handlers = new Map<NodeJS.Signals, () => void>()

  on(signal: NodeJS.Signals, handler: () => void): void {
    const before = this.#handlers.get(signal)
    if (before !== undefined) process.off(signal, before)
    this.#handlers.set(signal, handler)
    process.on(signal, handler)
  }

  end(): void {
    for (const [signal, handler] of this.#handlers) process.off(signal, handler)
  }
}

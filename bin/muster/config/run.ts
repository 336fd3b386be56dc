/** What the commands for configuration share: a client, their exit statuses, and the sentence for a failure. */

import process from 'node:process'
import { createInterface } from 'node:readline/promises'
import { isatty } from 'node:tty'
import type { Command } from 'commander'
import { ConfigError } from '../../../src/agents/apply/errors.ts'
import { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { NodeHttpTransport } from '../../../src/client/transport/node-http-transport.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { connectionOf } from '../cli/connection.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'
import { print as printText } from '../cli/output.ts'

/** Errors whose cause is a whole sentence: a comparison that failed, history that is gone, members that have to be upgraded. */
const SENTENCES: ReadonlySet<number> = new Set([101, 401, 600])

/** The exit status for a rollout that has stopped. */
export const ROLLOUT_FAILED = 5

/** Does the work with a client of the cluster, and sets the exit status. */
export async function withClient(
  command: Command,
  work: (client: ClusterClient, options: ClientOptions) => Promise<number>,
): Promise<void> {
  try {
    const options = await connectionOf(command.optsWithGlobals())
    await using client = new ClusterClient({ ...options, syncMs: 0 }, (settings) => new NodeHttpTransport(settings))
    process.exitCode = await work(client, options)
  } catch (error) {
    if (!(error instanceof Error)) throw error
    say(error instanceof ApiError && SENTENCES.has(error.code) ? error.reason : failureText(error))
    if (error instanceof ClientError && !error.definite)
      say(
        `it is not known whether the change was made${error instanceof ApiError && error.code === 0 ? '' : '; muster history shows it'}`,
      )
    process.exitCode = isConflict(error) ? EXIT.refused : EXIT.failed
  }
}

/** Whether it failed because the keys have changed meanwhile. */
export function isConflict(error: unknown): boolean {
  if (error instanceof ConfigError) return error.code === 'MUSTER_CONFIG_CHANGED'
  return error instanceof ApiError && error.code === 101
}

export function print(lines: readonly string[]): void {
  if (lines.length > 0) printText(lines.join('\n'))
}

export function historyCommand(path: string): string {
  return commandLine(['muster', 'history', path])
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}

/** Whether somebody is there to be asked. */
export function canAsk(): boolean {
  return isatty(0) && isatty(1)
}

/** After a no it says that nothing was written. */
export async function agrees(question: string): Promise<boolean> {
  using lines = createInterface({ input: process.stdin, output: process.stdout })
  if (/^y(es)?$/i.test((await lines.question(`${printable(question)} [y/N] `).catch(() => '')).trim())) return true
  say('nothing was written')
  return false
}

/** @param time RFC 3339, in UTC. */
export function timeText(time: string): string {
  return time.replace(/T(.{8}).*/, ' $1 UTC')
}

/** Helpers that the configuration commands share: the client, exit statuses, error messages and the confirmation prompt. */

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
import { resolveClientOptions } from '../cli/connection.ts'
import { EXIT, formatError, printNotice } from '../cli/exit.ts'
import { print as printText } from '../cli/output.ts'

/** API error codes whose cause is a complete message: a failed comparison, cleared history, and members that need an upgrade. */
const SELF_EXPLANATORY_CODES: ReadonlySet<number> = new Set([101, 401, 600])

/** The exit status for a rollout that has stopped. */
export const EXIT_ROLLOUT_FAILED = 5

/** Runs `work` with a cluster client and sets the exit status. */
export async function withClient(
  command: Command,
  work: (client: ClusterClient, options: ClientOptions) => Promise<number>,
): Promise<void> {
  try {
    const options = await resolveClientOptions(command.optsWithGlobals())
    await using client = new ClusterClient({ ...options, syncMs: 0 }, (settings) => new NodeHttpTransport(settings))
    process.exitCode = await work(client, options)
  } catch (error) {
    if (!(error instanceof Error)) throw error
    printNotice(error instanceof ApiError && SELF_EXPLANATORY_CODES.has(error.code) ? error.reason : formatError(error))
    if (error instanceof ClientError && !error.definite)
      printNotice(
        `it is not known whether the change was made${error instanceof ApiError && error.code === 0 ? '' : '; muster history shows it'}`,
      )
    process.exitCode = isConflict(error) ? EXIT.refused : EXIT.failed
  }
}

/** Whether the error was caused by a concurrent change to the keys. */
export function isConflict(error: unknown): boolean {
  if (error instanceof ConfigError) return error.code === 'MUSTER_CONFIG_CHANGED'
  return error instanceof ApiError && error.code === 101
}

export function printLines(lines: readonly string[]): void {
  if (lines.length > 0) printText(lines.join('\n'))
}

export function historyCommand(path: string): string {
  return commandLine(['muster', 'history', path])
}

export function pluralize(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}

/** Whether standard input and output are a terminal, so that the user can be prompted. */
export function isInteractive(): boolean {
  return isatty(0) && isatty(1)
}

/** Prompts for yes or no. On no, it prints that nothing was written. */
export async function confirm(question: string): Promise<boolean> {
  using lines = createInterface({ input: process.stdin, output: process.stdout })
  if (/^y(es)?$/i.test((await lines.question(`${printable(question)} [y/N] `).catch(() => '')).trim())) return true
  printNotice('nothing was written')
  return false
}

/** @param time RFC 3339, in UTC. */
export function formatTime(time: string): string {
  return time.replace(/T(.{8}).*/, ' $1 UTC')
}

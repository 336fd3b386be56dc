/** What the commands for configuration share: a client, their exit statuses, and the sentence for a failure. */
import process from 'node:process'
import type { Command } from 'commander'
import { ConfigError } from '../../../src/agents/config/errors.ts'
import { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { ShortWire } from '../../../src/client/short-wire.ts'
import { connectionOf } from '../cli/connection.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'

/** Errors whose cause is a whole sentence: a comparison that failed, history that is gone, members that have to be upgraded. */
const SENTENCES: ReadonlySet<number> = new Set([101, 401, 600])

/** Does the work with a client of the cluster, and sets the exit status. */
export async function withClient(command: Command, work: (client: ClusterClient) => Promise<number>): Promise<void> {
  try {
    await using client = new ClusterClient(
      { ...(await connectionOf(command.optsWithGlobals())), syncMs: 0 },
      (settings) => new ShortWire(settings),
    )
    process.exitCode = await work(client)
  } catch (error) {
    if (!(error instanceof Error)) throw error
    say(error instanceof ApiError && SENTENCES.has(error.code) ? error.reason : failureText(error))
    if (error instanceof ClientError && !error.definite)
      say('it is not known whether the change was made; muster history shows it')
    const isRefused =
      error instanceof ConfigError
        ? error.code === 'MUSTER_CONFIG_CHANGED'
        : error instanceof ApiError && error.code === 101
    process.exitCode = isRefused ? EXIT.refused : EXIT.failed
  }
}

export function print(lines: readonly string[]): void {
  if (lines.length > 0) process.stdout.write(`${lines.join('\n')}\n`)
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}

/**
 * The errors of the etcdctl-compatible commands: their messages, in etcdctl's wording, and their exit statuses.
 */
import process from 'node:process'
import { printableLines } from '../../../src/platform/printable.ts'
import { hintForError, printHint } from '../cli/hints.ts'

/** Exit statuses of etcdctl's v2 commands. */
export const ETCDCTL_EXIT = { done: 0, error: 1, noConnection: 2, refused: 4, unhealthy: 5 } as const

const OUTCOME_UNKNOWN_NOTE = 'muster: the change may have been made all the same'

/** Ends a command with an exit status. `lines` are printed on standard error, each followed by a line feed. */
export class CommandFailed extends Error {
  override readonly name = 'CommandFailed'
  readonly status: number

  constructor(status: number, ...lines: readonly string[]) {
    super(lines.map((line) => `${line}\n`).join(''))
    this.status = status
  }
}

/** The details of a cluster failure, apart from its messages. */
interface ClusterFailureDetails {
  /** No server could be connected to. */
  readonly allConnectsFailed: boolean
  /** The request was a write, and a server may have applied it. */
  readonly isOutcomeUnknown: boolean
  /** Report a single failure without etcdctl's wording for a list of failures. */
  readonly usesShortError: boolean
  /** Suggestions for the user, one line each. */
  readonly hints: readonly string[]
}

/** No server returned a usable response. `failures` has one entry per server, in the order in which they were tried. */
export class ClusterFailed extends Error {
  override readonly name = 'ClusterFailed'
  /** One message per server. Empty if the short form is used. */
  readonly failures: readonly string[]
  readonly allConnectsFailed: boolean
  readonly isOutcomeUnknown: boolean
  /** Extra lines for standard error, which etcdctl does not print. */
  readonly notes: readonly string[]

  constructor(
    failures: readonly string[],
    { allConnectsFailed, isOutcomeUnknown, usesShortError, hints }: ClusterFailureDetails,
  ) {
    const usesShortForm = usesShortError && failures.length === 1
    const list = failures.map((failure, at) => `; error #${at}: ${failure}\n`).join('')
    super(usesShortForm ? failures[0] : `client: etcd cluster is unavailable or misconfigured${list}`)
    this.failures = usesShortForm ? [] : failures
    this.allConnectsFailed = allConnectsFailed
    this.isOutcomeUnknown = isOutcomeUnknown
    this.notes = isOutcomeUnknown ? [...hints, OUTCOME_UNKNOWN_NOTE] : hints
  }
}

/** A request timed out, got an invalid response, or was refused. The message is shown to the user. */
export class RequestFailed extends Error {
  override readonly name = 'RequestFailed'
  /** The limit of `--total-timeout` was exceeded. */
  readonly isTotalTimeout: boolean

  constructor(message: string, isTotalTimeout = false) {
    super(message)
    this.isTotalTimeout = isTotalTimeout
  }
}

export const INVALID_JSON_MESSAGE =
  'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint'

/** Converts an error to the form in which the key commands report it. */
export function keyCommandError(status: number, error: unknown): CommandFailed {
  if (error instanceof CommandFailed) return error
  const lines = [`Error:  ${messageOf(error)}`]
  if (error instanceof ClusterFailed) {
    const { failures, notes } = error
    if (failures.length > 0) lines.push(failures.map((failure, at) => `error #${at}: ${failure}\n`).join(''))
    lines.push(...notes)
  }
  return new CommandFailed(status, ...lines)
}

/** Converts an error to the form in which the member, user and role commands report it. */
export function adminCommandError(error: unknown, prefix = ''): CommandFailed {
  if (error instanceof CommandFailed) return error
  const notes = error instanceof ClusterFailed ? error.notes : []
  return new CommandFailed(ETCDCTL_EXIT.error, prefix + messageOf(error), ...notes)
}

/** Runs a command. An error is printed and sets the exit status. */
export async function runEtcdctlCommand(work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (error) {
    const failed = adminCommandError(error)
    process.stderr.write(printableLines(failed.message))
    printHint(hintForError(failed.message))
    process.exitCode = failed.status
  }
}

/** @throws the given value if it indicates a bug in this program. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error) || error instanceof TypeError) throw error
  return error.message
}

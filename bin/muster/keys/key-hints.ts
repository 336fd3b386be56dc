/**
 * Hints for the commands on keys.
 *
 * Owns: which errors of the keys API are mistakes with a cure. A key that is missing or already exists is an ordinary answer for `get`
 * and `mk`, which scripts ask for on purpose, so those get none.
 */
import type { Command } from 'commander'

/** Commands that take a value after the key. */
const WRITERS: ReadonlySet<string> = new Set(['set', 'mk', 'update'])

/** What to do about an error of the keys API. @param message As etcdctl prints it: the code comes first. */
export function adviceOnKeyError(command: string, message: string): string | undefined {
  switch (/^\d+(?=: )/.exec(message)?.[0]) {
    case '100':
      return command === 'update' ? 'update needs a key that exists: muster set creates one' : undefined
    case '102':
      if (command === 'rm') return 'that is a directory: add -r to remove it with everything in it'
      if (command === 'setdir') return 'the directory already exists: muster updatedir changes its TTL'
      return 'that is a directory, which cannot hold a value: write a key below it, or remove it with muster rm -r'
    case '104':
      return 'a part of that path is a key, not a directory: remove that key, or choose another path'
    case '107':
      return 'the root cannot be changed or removed: name a key or directory below it'
    case '108':
      return 'muster rm -r removes a directory with everything in it'
    default:
      return undefined
  }
}

/** etcdctl silently ignores extra arguments and unknown flags after the key. So do we, but not silently. */
export async function adviceOnExtras(made: Command): Promise<string | undefined> {
  const isWriter = WRITERS.has(made.name())
  const extras = made.args.slice(isWriter ? 2 : 1)
  if (extras.length === 0) return undefined
  const [, flag] = extras.map((extra) => /^--?([a-z][\w-]*)(=|$)/i.exec(extra)).find((found) => found !== null) ?? []
  if (flag === undefined) {
    // They are not shown: they may be the rest of a secret.
    return `extra arguments were ignored: ${isWriter ? 'quote a value that contains spaces' : `${made.name()} takes one key`}`
  }
  const { adviceOnFlag } = await import('../cli/usage-hints.ts')
  return `the unknown flag -${flag} was ignored: ${adviceOnFlag(made, { name: flag }) ?? `see muster ${made.name()} --help`}`
}

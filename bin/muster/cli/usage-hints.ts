/**
 * Hints for usage errors: a command or flag of etcdctl v3, a typo, or a value in the wrong unit. `dispatch.ts` prints them.
 */

import type { Command } from 'commander'
import editDistance from 'damerau-levenshtein'
import type { BadFlag } from './arguments.ts'
import { parseGoDurationMs } from './go-values.ts'

/** Maps commands of etcdctl v3 and other stores, by their full path, to the equivalent muster command. */
const EQUIVALENT_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['put', 'set KEY VALUE'],
  ['del', 'rm KEY (with -r for a directory)'],
  ['delete', 'rm KEY (with -r for a directory)'],
  ['remove', 'rm KEY (with -r for a directory)'],
  ['list', 'ls'],
  ['cat', 'get KEY'],
  ['create', 'mk KEY VALUE'],
  ['txn', 'apply FILE, or muster set --swap-with-value for one key'],
  ['lease', 'set KEY VALUE --ttl SECONDS'],
  ['version', '--version'],
  ['health', 'status'],
  ['alarm', 'status'],
  ['check', 'status'],
  ['make-mirror', 'import --from URLS'],
  ['migrate', 'import --from URLS'],
  ['restore', 'snapshot restore FILE'],
  ['services', 'discover'],
  ['endpoint status', 'status'],
  ['endpoint hashkv', 'status'],
  ['member delete', 'member remove ID'],
  ['user delete', 'user remove USER'],
  ['user grant-role', 'user grant USER --roles ROLE'],
  ['user revoke-role', 'user revoke USER --roles ROLE'],
  ['role delete', 'role remove ROLE'],
  ['role grant-permission', 'role grant ROLE --path PATH --read (or --write, --readwrite)'],
  ['role revoke-permission', 'role revoke ROLE --path PATH --read (or --write, --readwrite)'],
])

const NO_MAINTENANCE_HINT = 'muster compacts its data by itself, so there is no such command'
const SERVER_HINT = 'the server is a command of its own: run musterd'
const HINTS_WITHOUT_EQUIVALENT: ReadonlyMap<string, string> = new Map([
  ['compaction', NO_MAINTENANCE_HINT],
  ['defrag', NO_MAINTENANCE_HINT],
  ['move-leader', 'send POST /muster/v1/leader to a member, or use muster console'],
  ['start', SERVER_HINT],
  ['serve', SERVER_HINT],
  ['server', SERVER_HINT],
])

/** Flags of etcdctl v3. */
const V3_FLAG_HINTS: ReadonlyMap<string, string> = new Map([
  ['prefix', 'keys form directories here: use -r with ls, rm or watch'],
  ['keys-only', 'muster ls -r lists keys without their values'],
  ['print-value-only', 'muster get prints only the value anyway'],
  ['lease', 'there are no leases: use --ttl SECONDS'],
  ['rev', 'use muster history KEY for old values, or muster watch --after-index INDEX'],
  ['w', 'use -o simple, extended or json'],
  ['write-out', 'use -o simple, extended or json'],
  ['dial-timeout', 'use --timeout'],
  ['command-timeout', 'use --total-timeout'],
  ['password', 'use --username USER:PASSWORD, or leave the password out to be asked for it'],
  ['insecure-skip-tls-verify', 'certificates are always verified: name the CA with --ca-file'],
  ['peer-urls', 'give the peer URL as an argument, after the name or ID of the member'],
  ['cluster', 'muster status checks all members'],
])

/** Suggests a replacement for a command that `group` does not have. */
export function hintForCommand(group: Command, name: string): string {
  const prefix = group.parent === null ? '' : `${group.name()} `
  const equivalent = EQUIVALENT_COMMANDS.get(prefix + name)
  if (equivalent !== undefined) return `use muster ${equivalent}`
  const advice = HINTS_WITHOUT_EQUIVALENT.get(prefix + name)
  if (advice !== undefined) return advice
  const names = group.commands.map((command) => command.name())
  const suggestions = closestNames(name, names).map((found) => `muster ${prefix}${found}`)
  return suggestions.length === 0
    ? `muster ${prefix}--help lists the commands`
    : `did you mean ${suggestions.join(' or ')}?`
}

/** Suggests a fix for an unknown flag of `command`, or for an invalid flag value. */
export function hintForFlag(command: Command, { name, rejectedValue }: BadFlag): string | undefined {
  if (rejectedValue !== undefined) return hintForValue(name, rejectedValue.option.flags, rejectedValue.value)
  const flags: string[] = []
  for (let owner: Command | null = command; owner !== null; owner = owner.parent) {
    const visible = owner.options.filter(({ hidden }) => !hidden)
    flags.push(...visible.flatMap(({ short, long }) => [short, long]).filter((flag) => flag !== undefined))
  }
  if (/^\d/.test(name)) return 'put -- before arguments that begin with a dash'
  if (command.name() === 'get' && /^(r|recursive)$/.test(name))
    return 'get reads one key: use muster ls -r, or muster export'
  const letters = [...name].map((letter) => `-${letter}`)
  if (letters.every((letter) => flags.includes(letter)))
    return `short flags cannot be joined: write ${letters.join(' ')}`
  const declaresFlag = (subcommand: Command): boolean => subcommand.options.some(({ long }) => long === `--${name}`)
  if (!V3_FLAG_HINTS.has(name) && command.commands.some(declaresFlag))
    return `put --${name} after the name of its command`
  const long = flags.filter((flag) => flag.startsWith('--')).map((flag) => flag.slice(2))
  const suggestions = name.length > 1 ? closestNames(name, long).map((found) => `--${found}`) : []
  return V3_FLAG_HINTS.get(name) ?? (suggestions.length === 0 ? undefined : `did you mean ${suggestions.join(' or ')}?`)
}

/** @param declared The flag as the help shows it, including the placeholder for its value. */
function hintForValue(name: string, declared: string, value: string): string | undefined {
  const isNumber = /^-?[\d.]+$/.test(value)
  if (declared.includes('<SECONDS>') && !isNumber) {
    return `--${name} takes whole seconds, bare or with a unit (s, m, h or d): --${name} ${parseSeconds(value) ?? 30}`
  }
  if (!declared.includes('<DURATION>') || value.startsWith('-') || (!isNumber && parseSeconds(value) !== undefined))
    return undefined
  return `--${name} takes a number with a unit (ms, s, m, h or d): --${name} ${isNumber ? value : 30}s`
}

function parseSeconds(duration: string): number | undefined {
  try {
    return Math.ceil(parseGoDurationMs(duration) / 1000)
  } catch {
    return undefined
  }
}

/** Returns the names with the smallest edit distance from `text`. If none is close, returns the names that begin with it. */
function closestNames(text: string, names: readonly string[]): readonly string[] {
  const typed = text.toLowerCase()
  const distanceMax = typed.length > 4 ? 2 : 1
  const candidates = names.filter((name) => Math.abs(name.length - typed.length) <= distanceMax)
  const smallestDistance = Math.min(distanceMax, ...candidates.map((name) => editDistance(typed, name).steps))
  const suggestions = candidates.filter((name) => editDistance(typed, name).steps === smallestDistance)
  return suggestions.length > 0 || typed.length < 2 ? suggestions : names.filter((name) => name.startsWith(typed))
}

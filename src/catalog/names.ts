/**
 * Names of services, ids of instances and addresses: what they may be, and how they look in keys and values.
 *
 * Owns: the rules that keep them from being hidden, or from reaching into another's keys.
 */
import { RegisterError } from './errors.ts'

/** Characters of a service's name or an instance's id. Keys of five parts stay far below the servers' limit. */
const NAME_CHARS_MAX = 255

/** An address as `host:port` splits into. */
export interface HostPort {
  /** IPv6 without brackets. */
  readonly host: string
  /** 1 to 65535. */
  readonly port: number
}

/** Name of the hidden directory within a service's that holds its drains. */
export const DRAIN_NAME = '_drain'

/** Names below a service that are ours: a service or an instance of that name would stand in their place. */
const OURS = new Set(['_meta', '_agents', DRAIN_NAME])

/** How strictly names are taken. */
export interface NameRules {
  /** As the old registrator did: a leading "_" hides a name from listings, and ids may have slashes, which make directories. */
  readonly asWritten?: boolean
}

/**
 * The name under which a service stands: as it is written, for others look for it by that. Slashes make directories; those too many
 * do not count in a key's path.
 *
 * @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE` when it is empty, too long, or would be hidden or another directory.
 */
export function serviceName(text: string, rules: NameRules = {}): string {
  return checked('service name', text, rules)
}

/** An instance's id, as it is written. @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE`, as for `serviceName`, or with a `/`. */
export function instanceId(text: string, rules: NameRules = {}): string {
  if (text.includes('/') && rules.asWritten !== true) throw unusable('instance id', text, 'it contains a slash')
  return checked('instance id', text, rules)
}

/** A name in lower case, with `-` for what is not of `a-z 0-9 . _ -`: for trees that have no other names. */
export function tidyName(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9._-]/g, '-')
}

function checked(what: string, text: string, { asWritten = false }: NameRules): string {
  const parts = text.split('/').filter((part) => part !== '')
  const wrong =
    parts.length === 0
      ? 'it is empty'
      : text.length > NAME_CHARS_MAX
        ? `it has more than ${NAME_CHARS_MAX} characters`
        : parts.some((part) => OURS.has(part))
          ? 'this name is reserved'
          : !asWritten && parts.some((part) => part.startsWith('_'))
            ? 'a leading "_" would hide it'
            : parts.some((part) => part === '.' || part === '..')
              ? 'it refers to another directory'
              : /[\x00-\x1f\x7f]/.test(text)
                ? 'it contains a control character'
                : undefined
  if (wrong !== undefined) throw unusable(what, text, wrong)
  return parts.join('/')
}

function unusable(what: string, text: string, why: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_INSTANCE', `cannot use ${what} "${text.slice(0, 80)}": ${why}`)
}

/** `host:port`, with brackets around IPv6. */
export function formatAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Takes `host:port` apart; undefined when it is none. */
export function parseAddress(text: string): HostPort | undefined {
  // The pattern would try every length of the host before it gave up.
  if (!text.includes(':')) return undefined
  const match = /^(?:\[([0-9A-Fa-f:.%\w]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text.trim())
  const port = Number(match?.[3])
  const host = match?.[1] ?? match?.[2]
  return host === undefined || !isPort(port) ? undefined : { host, port }
}

/** Whether a text is an address or may be a name. A proxy makes a URL of it, and gives up the whole service if it cannot. */
export function isHost(text: string): boolean {
  if (text.length > NAME_CHARS_MAX) return false
  const ipv6 = /^([\da-f.]*:[\da-f:.]+)(%[\w.-]+)?$/i.exec(text)?.[1]
  return ipv6 === undefined ? /^[\p{L}\p{M}\p{N}._-]+$/u.test(text) : URL.canParse(`http://[${ipv6}]`)
}

/** As `fe80::1%eth0`. DNS cannot carry such an address. */
export function hasZone(host: string): boolean {
  return host.includes('%')
}

/** Whether a number is one of a port. */
export function isPort(port: unknown): port is number {
  return Number.isInteger(port) && (port as number) >= 1 && (port as number) <= 65_535
}

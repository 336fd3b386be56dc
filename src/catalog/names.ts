/**
 * Validates and formats service names, instance ids and addresses.
 *
 * The rules keep a name from being hidden in listings, or from pointing into the keys of another service.
 */
import { RegisterError } from './errors.ts'

/** The longest service name or instance id. Even a key with five such segments stays far below the servers' limit. */
const NAME_CHARS_MAX = 255

/** The parts of a `host:port` address. */
export interface HostPort {
  /** IPv6 without brackets. */
  readonly host: string
  /** 1 to 65535. */
  readonly port: number
}

/** The name of the hidden subdirectory that holds a service's drain keys. */
export const DRAIN_NAME = '_drain'

/** Directory names that muster uses itself. A service or instance with such a name would collide with them. */
const RESERVED_NAMES = new Set(['_meta', '_agents', DRAIN_NAME])

/** How strictly names are validated. */
export interface NameRules {
  /** Accept names as the original Registrator did: with a leading "_", which hides them, and ids with slashes, which create directories. */
  readonly asWritten?: boolean
}

/**
 * Validates a service name. It is kept as written, because clients look the service up by it. Slashes create directories, and redundant
 * ones are removed.
 *
 * @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE` if the name is empty, too long, hidden or refers to another directory.
 */
export function serviceName(text: string, rules: NameRules = {}): string {
  return validateName('service name', text, rules)
}

/** Validates an instance id. @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE` like `serviceName`, or if the id has a `/`. */
export function instanceId(text: string, rules: NameRules = {}): string {
  if (text.includes('/') && rules.asWritten !== true) throw invalidNameError('instance id', text, 'it contains a slash')
  return validateName('instance id', text, rules)
}

/** Converts to lower case and replaces characters outside `a-z 0-9 . _ -` with `-`, for layouts that need such names. */
export function sanitizeName(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9._-]/g, '-')
}

function validateName(what: string, text: string, { asWritten = false }: NameRules): string {
  const parts = text.split('/').filter((part) => part !== '')
  const problem =
    parts.length === 0
      ? 'it is empty'
      : text.length > NAME_CHARS_MAX
        ? `it has more than ${NAME_CHARS_MAX} characters`
        : parts.some((part) => RESERVED_NAMES.has(part))
          ? 'this name is reserved'
          : !asWritten && parts.some((part) => part.startsWith('_'))
            ? 'a leading "_" would hide it'
            : parts.some((part) => part === '.' || part === '..')
              ? 'it refers to another directory'
              : /[\x00-\x1f\x7f]/.test(text)
                ? 'it contains a control character'
                : undefined
  if (problem !== undefined) throw invalidNameError(what, text, problem)
  return parts.join('/')
}

function invalidNameError(what: string, text: string, why: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_INSTANCE', `cannot use ${what} "${text.slice(0, 80)}": ${why}`)
}

/** `host:port`, with brackets around IPv6. */
export function formatAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Parses `host:port`. Returns undefined if the text is not such an address. */
export function parseAddress(text: string): HostPort | undefined {
  // A fast path: without a colon, the pattern would backtrack through every length of the host.
  if (!text.includes(':')) return undefined
  const match = /^(?:\[([0-9A-Fa-f:.%\w]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text.trim())
  const port = Number(match?.[3])
  const host = match?.[1] ?? match?.[2]
  return host === undefined || !isPort(port) ? undefined : { host, port }
}

/** Whether the text is an IP address or a plausible host name. A proxy that cannot build a URL from a host drops the whole service. */
export function isHost(text: string): boolean {
  if (text.length > NAME_CHARS_MAX) return false
  const ipv6 = /^([\da-f.]*:[\da-f:.]+)(%[\w.-]+)?$/i.exec(text)?.[1]
  return ipv6 === undefined ? /^[\p{L}\p{M}\p{N}._-]+$/u.test(text) : URL.canParse(`http://[${ipv6}]`)
}

/** Whether an IPv6 address has a zone, as in `fe80::1%eth0`. DNS cannot carry such an address. */
export function hasZone(host: string): boolean {
  return host.includes('%')
}

/** Whether the value is a valid port number. */
export function isPort(port: unknown): port is number {
  return Number.isInteger(port) && (port as number) >= 1 && (port as number) <= 65_535
}

/**
 * confd's template functions that query the host: environment variables, files, the clock and DNS.
 *
 * Templates run synchronously, but DNS lookups do not. A name that is not resolved yet returns an empty list and is queued. It is then
 * resolved, and the template runs again (see `render/render-text.ts`).
 */

import { existsSync } from 'node:fs'
import { messageOf } from '../../../platform/coded-error.ts'
import { RenderError } from '../errors.ts'
import type { RenderBudget } from '../template/budget.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { GoTime } from '../template/go-time.ts'
import { compareBytes, Struct, type Value } from '../template/values.ts'

/** The environment in which a template runs. */
export interface HostEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>
  /** Milliseconds since 1970. */
  readonly nowMs: () => number
  readonly resolver: NameResolver
  /** Show times in UTC instead of this process's time zone. */
  readonly utc: boolean
}

export interface ResolvedSrv {
  readonly target: string
  readonly port: number
  readonly priority: number
  readonly weight: number
}

/** Resolves names, and rejects as `node:dns` does. For a name that does not exist, the template gets an empty list, as in confd. */
export interface NameResolver {
  addresses(host: string): Promise<readonly string[]>
  services(name: string): Promise<readonly ResolvedSrv[]>
}

const NO_SUCH_NAME: ReadonlySet<unknown> = new Set([
  'ENOTFOUND',
  'ENODATA',
  'EBADNAME',
  'EINVAL',
  'ERR_INVALID_ARG_VALUE',
])
/** The most names that one rendering may look up. */
const NAMES_MAX = 1_000
/** No DNS name comes near this length, so a longer one is neither stored nor looked up. */
const NAME_CHARS_MAX = 1_024
/** The cost of a system call. */
const SYSTEM_CALL_STEPS = 50

/** The finished and pending DNS lookups of one rendering. */
export class DnsLookups {
  readonly #resolver: NameResolver
  readonly #results = new Map<string, readonly Value[]>()
  readonly #pending = new Map<string, () => Promise<readonly Value[]>>()

  constructor(resolver: NameResolver) {
    this.#resolver = resolver
  }

  /** Whether the last run used a name that was not resolved yet. */
  get hasPending(): boolean {
    return this.#pending.size > 0
  }

  addresses(host: string): readonly Value[] {
    return this.#getOrQueue(`ip ${host}`, async () => [...(await this.#resolver.addresses(host))].sort(compareBytes))
  }

  services(service: string, protocol: string, domain: string): readonly Value[] {
    const name = service === '' && protocol === '' ? domain : `_${service}._${protocol}.${domain}`
    return this.#getOrQueue(`srv ${name}`, async () => {
      const records = await this.#resolver.services(name)
      const keyOf = ({ target, port, priority, weight }: ResolvedSrv): string => `${target}${port}${priority}${weight}`
      return [...records].sort((a, b) => compareBytes(keyOf(a), keyOf(b))).map(structOf)
    })
  }

  /** Resolves all pending names concurrently. @throws RenderError if a name server fails, because an empty list would be a wrong result. */
  async resolvePending(): Promise<void> {
    const pending = [...this.#pending]
    this.#pending.clear()
    const results = await Promise.allSettled(pending.map(([, lookUp]) => lookUp()))
    pending.forEach(([key], at) => {
      const result = results[at]
      if (result?.status === 'rejected' && !NO_SUCH_NAME.has(result.reason?.code)) {
        throw new RenderError(
          'MUSTER_RENDER_LOOKUP',
          `a DNS look-up failed: ${messageOf(result.reason)}`,
          result.reason,
        )
      }
      this.#results.set(key, result?.status === 'fulfilled' ? result.value : [])
    })
  }

  #getOrQueue(key: string, lookUp: () => Promise<readonly Value[]>): readonly Value[] {
    if (key.length > NAME_CHARS_MAX) return []
    const known = this.#results.get(key)
    if (known !== undefined) return known
    this.#pending.set(key, lookUp)
    if (this.#results.size + this.#pending.size > NAMES_MAX)
      throw new RenderError('MUSTER_RENDER_LOOKUP', `the template looks up more than ${NAMES_MAX} names`)
    return []
  }
}

function structOf({ target, port, priority, weight }: ResolvedSrv): Struct {
  const fields = { Target: target, Port: BigInt(port), Priority: BigInt(priority), Weight: BigInt(weight) }
  return new Struct('net.SRV', fields, true)
}

function fileExists([path]: readonly Value[], budget: RenderBudget): boolean {
  budget.spend(SYSTEM_CALL_STEPS)
  return existsSync(String(path))
}

export function hostFunctions(
  { env, nowMs, utc }: HostEnvironment,
  lookups: DnsLookups,
): ReadonlyMap<string, TemplateFunction> {
  const addressesContaining = (host: Value | undefined, part: string): Value =>
    lookups.addresses(String(host)).filter((one) => String(one).includes(part))
  return new Map<string, TemplateFunction>([
    [
      'getenv',
      { parameters: ['string'], rest: 'string', run: ([name, fallback = '']) => env[String(name)] || fallback },
    ],
    ['datetime', { parameters: [], run: () => new GoTime(nowMs(), 0, utc) }],
    ['fileExists', { parameters: ['string'], argumentCost: 'perCharacter', run: fileExists }],
    ['lookupIP', { parameters: ['string'], run: ([host]) => lookups.addresses(String(host)) }],
    ['lookupIPV4', { parameters: ['string'], run: ([host]) => addressesContaining(host, '.') }],
    ['lookupIPV6', { parameters: ['string'], run: ([host]) => addressesContaining(host, ':') }],
    [
      'lookupSRV',
      {
        parameters: ['string', 'string', 'string'],
        run: ([service, protocol, domain]) => lookups.services(String(service), String(protocol), String(domain)),
      },
    ],
  ])
}

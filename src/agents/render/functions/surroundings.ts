/**
 * confd's functions that look around: variables, files, the clock, names of hosts.
 *
 * Owns: the functions, and names asked for by one rendering. Templates run without waiting, names take time: a name that is not
 * known yet counts as empty and is noted, then asked for, and the template is run again (see `render/render-text.ts`).
 */

import { existsSync } from 'node:fs'
import { messageOf } from '../../../platform/coded-error.ts'
import { RenderError } from '../errors.ts'
import type { Budget } from '../template/budget.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Moment } from '../template/moment.ts'
import { compareBytes, Struct, type Value } from '../template/values.ts'

/** Where a template runs. */
export interface Surroundings {
  readonly env: Readonly<Record<string, string | undefined>>
  /** Milliseconds since 1970. */
  readonly nowMs: () => number
  readonly resolver: NameResolver
  /** Times show in UTC instead of the zone of this process. */
  readonly utc: boolean
}

export interface SrvRecord {
  readonly target: string
  readonly port: number
  readonly priority: number
  readonly weight: number
}

/** Asks for names. Rejects as `node:dns` does. A name that does not exist is empty for the template, as in confd. */
export interface NameResolver {
  addresses(host: string): Promise<readonly string[]>
  services(name: string): Promise<readonly SrvRecord[]>
}

const NO_SUCH_NAME: ReadonlySet<unknown> = new Set([
  'ENOTFOUND',
  'ENODATA',
  'EBADNAME',
  'EINVAL',
  'ERR_INVALID_ARG_VALUE',
])
/** Names that one rendering may ask for. */
const NAMES_MAX = 1_000
/** DNS has no name that comes near this length, so a longer one is not kept or asked for. */
const NAME_CHARS_MAX = 1_024
/** Of a question to the operating system. */
const SYSTEM_CALL_STEPS = 50

/** The answers that one rendering has, and what it still wants to know. */
export class Names {
  readonly #resolver: NameResolver
  readonly #answers = new Map<string, readonly Value[]>()
  readonly #wanted = new Map<string, () => Promise<readonly Value[]>>()

  constructor(resolver: NameResolver) {
    this.#resolver = resolver
  }

  /** Whether the last run asked for a name that was not known. */
  get missing(): boolean {
    return this.#wanted.size > 0
  }

  addresses(host: string): readonly Value[] {
    return this.#look(`ip ${host}`, async () => [...(await this.#resolver.addresses(host))].sort(compareBytes))
  }

  services(service: string, protocol: string, domain: string): readonly Value[] {
    const name = service === '' && protocol === '' ? domain : `_${service}._${protocol}.${domain}`
    return this.#look(`srv ${name}`, async () => {
      const records = await this.#resolver.services(name)
      const keyOf = ({ target, port, priority, weight }: SrvRecord): string => `${target}${port}${priority}${weight}`
      return [...records].sort((a, b) => compareBytes(keyOf(a), keyOf(b))).map(structOf)
    })
  }

  /** Asks for all that is missing, at once. @throws RenderError when a name server fails: an empty list would be a lie. */
  async ask(): Promise<void> {
    const wanted = [...this.#wanted]
    this.#wanted.clear()
    const answers = await Promise.allSettled(wanted.map(([, look]) => look()))
    wanted.forEach(([key], at) => {
      const answer = answers[at]
      if (answer?.status === 'rejected' && !NO_SUCH_NAME.has(answer.reason?.code)) {
        throw new RenderError(
          'MUSTER_RENDER_LOOKUP',
          `a DNS look-up failed: ${messageOf(answer.reason)}`,
          answer.reason,
        )
      }
      this.#answers.set(key, answer?.status === 'fulfilled' ? answer.value : [])
    })
  }

  #look(key: string, look: () => Promise<readonly Value[]>): readonly Value[] {
    if (key.length > NAME_CHARS_MAX) return []
    const known = this.#answers.get(key)
    if (known !== undefined) return known
    this.#wanted.set(key, look)
    if (this.#answers.size + this.#wanted.size > NAMES_MAX)
      throw new RenderError('MUSTER_RENDER_LOOKUP', `the template looks up more than ${NAMES_MAX} names`)
    return []
  }
}

function structOf({ target, port, priority, weight }: SrvRecord): Struct {
  const fields = { Target: target, Port: BigInt(port), Priority: BigInt(priority), Weight: BigInt(weight) }
  return new Struct('net.SRV', fields, true)
}

function fileExists([path]: readonly Value[], budget: Budget): boolean {
  budget.spend(SYSTEM_CALL_STEPS)
  return existsSync(String(path))
}

export function surroundingFunctions(
  { env, nowMs, utc }: Surroundings,
  names: Names,
): ReadonlyMap<string, TemplateFunction> {
  const only = (host: Value | undefined, part: string): Value =>
    names.addresses(String(host)).filter((one) => String(one).includes(part))
  return new Map<string, TemplateFunction>([
    ['getenv', { parameters: ['string'], rest: 'string', run: ([name, other = '']) => env[String(name)] || other }],
    ['datetime', { parameters: [], run: () => new Moment(nowMs(), 0, utc) }],
    ['fileExists', { parameters: ['string'], reads: 'closely', run: fileExists }],
    ['lookupIP', { parameters: ['string'], run: ([host]) => names.addresses(String(host)) }],
    ['lookupIPV4', { parameters: ['string'], run: ([host]) => only(host, '.') }],
    ['lookupIPV6', { parameters: ['string'], run: ([host]) => only(host, ':') }],
    [
      'lookupSRV',
      {
        parameters: ['string', 'string', 'string'],
        run: ([service, protocol, domain]) => names.services(String(service), String(protocol), String(domain)),
      },
    ],
  ])
}

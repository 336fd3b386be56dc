/** How the checks read a member's public API. The tool and the console each bring their own HTTP client. */
import type { TokenJson } from '../api.ts'

/** Sends a GET. Rejects only if no answer comes. @param target Path and query, with a leading slash. */
export type Get = (target: string, signal: AbortSignal) => Promise<{ readonly status: number; readonly text: string }>

/** The answer of `/muster/v1/user`. */
interface UserJson {
  readonly enabled: boolean
  readonly token?: TokenJson
  readonly roles?: readonly {
    readonly role: string
    readonly permissions: { readonly kv: { readonly read: readonly string[] | null } }
  }[]
}

interface Login {
  /** It is root's, or authentication is disabled. */
  readonly seesAll: boolean
  readonly token?: TokenJson | undefined
  readonly readPatterns: readonly string[]
}

interface Sample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

/** A read has failed. The message says why, in a few words. */
export class ReadError extends Error {
  /** Of HTTP; 0: no answer came. */
  readonly status: number

  constructor(status: number) {
    super(REASONS[status] ?? `the member answered with status ${status}`)
    this.status = status
  }
}

const REASONS: Readonly<Record<number, string>> = {
  0: 'no answer in time',
  401: 'permission denied',
  403: 'permission denied',
  404: 'this server does not report them',
}

export class Source {
  readonly nowMs: number
  readonly #get: Get
  readonly #signal: AbortSignal
  #metrics: Promise<string> | undefined
  #login: Promise<Login | undefined> | undefined

  constructor(get: Get, signal: AbortSignal, nowMs: number) {
    this.#get = get
    this.#signal = signal
    this.nowMs = nowMs
  }

  /** @param absent Statuses that are no failure. The result is then undefined. @throws ReadError */
  async json<T>(target: string, ...absent: readonly number[]): Promise<T | undefined> {
    try {
      return JSON.parse(await this.#text(target))
    } catch (error) {
      if (error instanceof ReadError && absent.includes(error.status)) return undefined
      throw error
    }
  }

  /** Undefined: a guest. */
  login(): Promise<Login | undefined> {
    this.#login ??= this.json<UserJson>('/muster/v1/user', 401).then((user) => user && loginOf(user))
    return this.#login
  }

  /** All series of one metric. */
  async metric(name: string): Promise<readonly Sample[]> {
    this.#metrics ??= this.#text('/metrics')
    const lines = (await this.#metrics).matchAll(new RegExp(`^${name}(?:\\{([^\\n]*)\\})? (\\S+)$`, 'gm'))
    return Array.from(lines, ([, labels = '', value]) => ({ labels: labelsIn(labels), value: Number(value) }))
  }

  async #text(target: string): Promise<string> {
    const { status, text } = await this.#get(target, this.#signal).catch(() => ({ status: 0, text: '' }))
    if (status !== 200) throw new ReadError(status)
    return text
  }
}

function loginOf({ enabled, token, roles = [] }: UserJson): Login {
  const readPatterns = roles.flatMap(({ permissions }) => permissions.kv.read ?? [])
  return { seesAll: !enabled || roles.some(({ role }) => role === 'root'), token, readPatterns }
}

function labelsIn(text: string): Sample['labels'] {
  const unescaped = (value = ''): string => value.replace(/\\(.)/g, (_, char) => (char === 'n' ? '\n' : char))
  const pairs = text.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)
  return Object.fromEntries(Array.from(pairs, ([, name, value]) => [name, unescaped(value)]))
}

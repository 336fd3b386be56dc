/**
 * The table of the kinds of health checks. Parsing, validation, help texts, logs and the probe loop all read it.
 *
 * To add a kind, add its field to `KindOptions`. The compiler then asks for its target, for its row, and for its spelling in a services
 * file and in the labels of a container.
 */
import { formatAddress, type HostPort, parseAddress } from '../../../catalog/names.ts'
import { REASON_CHARS_MAX } from '../../../catalog/record.ts'
import { diagnosisOf, publicReason } from '../../../platform/public-reason.ts'
import { checkCommand } from './command-check.ts'
import { badCheckError } from './errors.ts'
import { type GrpcTarget, resolveGrpcTarget, splitGrpcTarget } from './grpc-target.ts'
import { checkHttp } from './http-check.ts'
import { HTTP_OPTIONS, type HttpCheckOptions, type HttpTarget, resolveHttpTarget } from './http-target.ts'
import type { CheckResult } from './result.ts'
import { checkTcp } from './tcp-check.ts'
import { TLS_OPTIONS } from './tls-options.ts'

/** The option that selects each kind, as users write it. */
export interface KindOptions {
  /** A URL, or a path at the instance's address. 2xx and 3xx pass, and 429 is a warning. */
  readonly http?: string
  /** `host:port`, or `true` or empty for the instance's address. Passes if the connection is accepted. */
  readonly tcp?: string | boolean
  /** `host:port/service` with either part optional, or `true` for the whole server at the instance's address. Passes on `SERVING`. */
  readonly grpc?: string | boolean
  /** A shell command. Passes with exit status 0. */
  readonly cmd?: string
}

export type CheckKind = keyof KindOptions

interface Targets {
  readonly http: HttpTarget
  readonly tcp: { readonly kind: 'tcp' } & HostPort
  readonly grpc: GrpcTarget
  readonly cmd: { readonly kind: 'cmd'; readonly command: string }
}

/** What a validated check probes. */
export type CheckTarget = Targets[CheckKind]

interface KindRow<Value, Target> {
  /** The spellings that `--check` accepts, for help texts and errors. */
  readonly forms: readonly string[]
  /** The further options that a check of this kind may have. */
  readonly options: readonly (keyof HttpCheckOptions)[]
  /** Returns the option's value for the text of `--check`, or undefined if the text is of another kind. */
  parse(text: string): Value | undefined
  /** Whether the value names no address, so that the probe goes to the instance's own. */
  usesInstanceAddress(value: Value): boolean
  /** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
  resolve(value: Value, instanceAddress: HostPort, options: HttpCheckOptions): Target
  /** Names the check in the store and the log. Both are widely readable, so it must leave out credentials, queries and commands. */
  describe(target: Target): string
  /** Probes once. Never rejects. */
  probe(target: Target, signal: AbortSignal): Promise<CheckResult>
}

const KINDS: { readonly [Kind in CheckKind]: KindRow<Required<KindOptions>[Kind], Targets[Kind]> } = {
  http: {
    forms: ['http://…', 'https://…', '/path'],
    options: HTTP_OPTIONS,
    parse: (text) => (/^(https?:\/\/|\/)/.test(text) ? text : undefined),
    usesInstanceAddress: (http) => http.startsWith('/'),
    resolve: (http, instanceAddress, options) => resolveHttpTarget(http, options, instanceAddress),
    describe({ method = 'GET', url }) {
      const { origin, pathname } = new URL(url)
      return `${method} ${origin}${pathname}`.slice(0, REASON_CHARS_MAX)
    },
    probe: checkHttp,
  },
  tcp: {
    forms: ['tcp', 'tcp://HOST:PORT'],
    options: [],
    parse: (text) => text === 'tcp' || textAfter('tcp://', text),
    usesInstanceAddress: (tcp) => tcp === true || tcp === '' || tcp === 'true',
    resolve(tcp, { host, port }) {
      if (this.usesInstanceAddress(tcp)) return { kind: 'tcp', host, port }
      const address = parseAddress(String(tcp).startsWith(':') ? `127.0.0.1${tcp}` : String(tcp))
      if (address === undefined) throw badCheckError(`"${tcp}" is not HOST:PORT`)
      return { kind: 'tcp', ...address }
    },
    describe: (target) => `tcp://${formatAddress(target)}`,
    probe: ({ host, port }, signal) => checkTcp(host, port, signal),
  },
  grpc: {
    forms: ['grpc', 'grpc/SERVICE', 'grpc://HOST:PORT'],
    options: ['headers', ...TLS_OPTIONS],
    parse: (text) =>
      text === 'grpc' || (text.startsWith('grpc/') ? textAfter('grpc', text) : textAfter('grpc://', text)),
    usesInstanceAddress: (grpc) => splitGrpcTarget(grpc).address === '',
    resolve: (grpc, instanceAddress, options) => resolveGrpcTarget(grpc, options, instanceAddress),
    describe(target) {
      const path = target.service === '' ? '' : `/${target.service}`
      return `grpc://${formatAddress(target)}${path}`.slice(0, REASON_CHARS_MAX)
    },
    // Loaded on first use, so that other commands start without HTTP/2 and protobuf. That fails if an upgrade has replaced the files.
    probe: (target, signal) =>
      import('./grpc-check.ts').then(
        ({ checkGrpc }) => checkGrpc(target, signal),
        (error) => ({
          ...diagnosisOf(error),
          status: 'critical',
          reason: publicReason`cannot load the gRPC check: restart the agent`,
        }),
      ),
  },
  cmd: {
    forms: ['cmd:COMMAND'],
    options: [],
    parse: (text) => textAfter('cmd:', text),
    usesInstanceAddress: () => false,
    resolve(command) {
      if (command.trim() === '') throw badCheckError('the command of a check is empty')
      return { kind: 'cmd', command }
    },
    describe: () => 'command',
    probe: ({ command }, signal) => checkCommand(command, signal),
  },
}

const KIND_NAMES = Object.keys(KINDS) as CheckKind[]

/** Parses the text of `--check`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function parseCheckText(text: string): KindOptions {
  for (const kind of KIND_NAMES) {
    const value = KINDS[kind].parse(text)
    if (value !== undefined) return { [kind]: value }
  }
  // Quote only the start, because the rest may contain a secret.
  const [start] = /^[\w.-]{0,40}(?::\/\/)?/.exec(text) ?? []
  throw badCheckError(`"${start}${start === text ? '' : '…'}" is not a check: expected ${listCheckForms()}`)
}

/** The spellings of `--check`, as a phrase. @param hasInstanceAddress False for a command that does not know the program's port. */
export function listCheckForms(hasInstanceAddress = true): string {
  const forms = KIND_NAMES.flatMap((kind) => KINDS[kind].forms)
  return phrase(
    forms.filter((form) => hasInstanceAddress || !usesInstanceAddress(parseCheckText(form))),
    'or',
  )
}

export function usesInstanceAddress(options: KindOptions): boolean {
  return kindsIn(options).some((kind) => rowOf(kind).usesInstanceAddress(options[kind]))
}

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveTarget(options: KindOptions & HttpCheckOptions, instanceAddress: HostPort): CheckTarget {
  const [kind, ...others] = kindsIn(options)
  if (kind === undefined || others.length > 0)
    throw badCheckError(`a check needs exactly one of ${phrase(KIND_NAMES, 'and')}`)
  const stray = HTTP_OPTIONS.find((name) => options[name] !== undefined && !KINDS[kind].options.includes(name))
  if (stray !== undefined) throw badCheckError(`"${stray}" is for HTTP checks, and a ${kind} check does not take it`)
  return rowOf(kind).resolve(options[kind], instanceAddress, options)
}

export function checkName(target: CheckTarget): string {
  return rowOf(target.kind).describe(target)
}

export function probe(target: CheckTarget, signal: AbortSignal): Promise<CheckResult> {
  return rowOf(target.kind).probe(target, signal)
}

/** `tcp: false` selects nothing. */
function kindsIn(options: KindOptions): readonly CheckKind[] {
  return KIND_NAMES.filter((kind) => options[kind] !== undefined && options[kind] !== false)
}

function rowOf(kind: CheckKind): KindRow<KindOptions[CheckKind], CheckTarget> {
  return KINDS[kind]
}

function textAfter(prefix: string, text: string): string | undefined {
  return text.startsWith(prefix) ? text.slice(prefix.length) : undefined
}

/** `a, b or c`. */
function phrase(items: readonly string[], conjunction: string): string {
  return `${items.slice(0, -1).join(', ')} ${conjunction} ${items.at(-1)}`
}

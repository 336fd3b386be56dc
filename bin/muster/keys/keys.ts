/**
 * The etcdctl-compatible key commands: `get`, `set`, `mk`, `update`, `rm`, `ls` and the directory commands.
 *
 * This file has their flags and requests, and reads values from standard input. `../etcdctl/cluster.ts` sends the requests, and
 * `../etcdctl/print.ts` prints the results.
 */

import { Buffer, isUtf8 } from 'node:buffer'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import type { EventJson, NodeJson } from '../../../src/client/keys/node.ts'
import { printable } from '../../../src/platform/printable.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { allowTimeUnit, parseGoInteger } from '../cli/go-values.ts'
import { hintLine } from '../cli/hints.ts'
import { printNames } from '../cli/output.ts'
import {
  EtcdctlCluster,
  type EtcdctlRequest,
  type EtcdctlResponse,
  parseErrorBody,
  parseJson,
} from '../etcdctl/cluster.ts'
import { addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import {
  CommandFailed,
  ETCDCTL_EXIT,
  INVALID_JSON_MESSAGE,
  keyCommandError,
  RequestFailed,
} from '../etcdctl/failures.ts'
import { encodeParams, keyUrl, type UrlParams } from '../etcdctl/go-url.ts'
import { printEvent } from '../etcdctl/print.ts'
import { hintForKeyError } from './key-hints.ts'

/** The largest value accepted on standard input. No member accepts a longer request. */
const STDIN_BYTES_MAX = 16 * 1024 * 1024

interface KeyFlags extends ConnectionFlags {
  readonly ttl?: number
  readonly inOrder?: boolean
  readonly dir?: boolean
  readonly recursive?: boolean
  readonly withValue?: string
  readonly withIndex?: number
  readonly swapWithValue?: string
  readonly swapWithIndex?: number
  readonly sort?: boolean
  readonly quorum?: boolean
  readonly p?: boolean
}

const TTL_OPTION = ['--ttl <SECONDS>', 'time to live; 0 never expires', allowTimeUnit(parseTtl)] as const

export function addKeyCommands(program: Command): void {
  addEtcdctlCommand(program, 'mk', 'create a key; fails if it exists', '<key> [value]')
    .option('--in-order', 'create a key in the directory <key>, named so that it sorts last')
    .option(...TTL_OPTION)
    .addHelpText(
      'after',
      formatExamples('mk /lock mine --ttl 30', 'mk --in-order /queue job', 'echo job | muster mk /a'),
    )
    .action(keyAction(create))
  addEtcdctlCommand(program, 'mkdir', 'create a directory; fails if it exists', '<key>')
    .option(...TTL_OPTION)
    .addHelpText('after', formatExamples('mkdir /services', 'mkdir /sessions/1 --ttl 60'))
    .action(keyAction((cluster, key, flags) => putDirectory(cluster, key, flags, 'false')))
  addEtcdctlCommand(program, 'rm', 'remove a key or a directory', '<key>')
    .option('--dir', 'allow removing an empty directory')
    .option('-r, --recursive', 'remove a directory with everything in it')
    .option('--with-value <VALUE>', 'only if the key has this value', parsePrevValue)
    .option('--with-index <INDEX>', 'only if the key was last modified at this index', parsePrevIndex)
    .addHelpText('after', formatExamples('rm /a', 'rm /services -r', 'rm /lock --with-value mine'))
    .action(keyAction(remove))
  addEtcdctlCommand(program, 'rmdir', 'remove a key or an empty directory', '<key>')
    .addHelpText('after', formatExamples('rmdir /services'))
    .action(keyAction((cluster, key, flags) => remove(cluster, key, { ...flags, dir: true })))
  addEtcdctlCommand(program, 'get', 'print the value of a key', '<key>')
    .option('--sort', 'sort by name')
    .option('-q, --quorum', 'confirm with a majority, so that the result is never stale')
    .addHelpText('after', formatExamples('get /a', 'get /a --quorum', '-o json get /a'))
    .action(keyAction(get))
  addEtcdctlCommand(program, 'ls', 'list a directory', '[key]')
    .option('--sort', 'sort by name')
    .option('-r, --recursive', 'list subdirectories too')
    .option('-p', 'append a slash to directories')
    .option('-q, --quorum', 'confirm with a majority, so that the result is never stale')
    .addHelpText('after', formatExamples('ls', 'ls /services -r -p --sort'))
    .action(keyAction(list, '/'))
  addEtcdctlCommand(program, 'set', 'set the value of a key', '<key> [value]')
    .option(...TTL_OPTION)
    .option('--swap-with-value <VALUE>', 'only if the key has this value', parsePrevValue)
    .option('--swap-with-index <INDEX>', 'only if the key was last modified at this index', parsePrevIndex)
    .addHelpText(
      'after',
      formatExamples('set /a 1', 'set /a --ttl 30 <file', 'set /a 2 --swap-with-value 1', 'set -- /a -5'),
    )
    .action(keyAction(set))
  addEtcdctlCommand(program, 'setdir', 'create a directory, replacing a key of that name', '<key>')
    .option(...TTL_OPTION)
    .addHelpText('after', formatExamples('setdir /services'))
    .action(keyAction((cluster, key, flags) => putDirectory(cluster, key, flags, undefined)))
  addEtcdctlCommand(program, 'update', 'change the value of a key; fails if it is missing', '<key> [value]')
    .option(...TTL_OPTION)
    .addHelpText('after', formatExamples('update /a 2'))
    .action(keyAction(update))
  addEtcdctlCommand(program, 'updatedir', 'change the TTL of a directory', '<key>')
    .option(...TTL_OPTION)
    .addHelpText('after', formatExamples('updatedir /sessions/1 --ttl 60'))
    .action(keyAction((cluster, key, flags) => putDirectory(cluster, key, flags, 'true')))
}

type KeyHandler = (cluster: EtcdctlCluster, key: string, flags: KeyFlags, args: readonly string[]) => Promise<void>

/** Builds a command's action. It connects to the cluster and calls `handler` with the key argument. */
function keyAction(handler: KeyHandler, keyDefault?: string): ReturnType<typeof etcdctlAction> {
  return etcdctlAction(async (cmd) => {
    const flags: KeyFlags = cmd.optsWithGlobals()
    await using cluster = await EtcdctlCluster.open(flags)
    const key = cmd.args[0] ?? keyDefault
    if (key === undefined)
      throw new CommandFailed(
        ETCDCTL_EXIT.error,
        'Error:  key required',
        hintLine(`usage: muster ${cmd.name()} ${cmd.usage()}`),
      )
    try {
      await handler(cluster, key, flags, cmd.args)
    } catch (error) {
      const advice = error instanceof RequestFailed ? hintForKeyError(cmd.name(), error.message) : undefined
      if (advice === undefined) throw keyCommandError(ETCDCTL_EXIT.refused, error)
      throw new CommandFailed(
        ETCDCTL_EXIT.refused,
        keyCommandError(ETCDCTL_EXIT.refused, error).message + hintLine(advice),
      )
    }
  })
}

async function create(cluster: EtcdctlCluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const result =
    flags.inOrder === true
      ? await sendKeyRequest(cluster, { method: 'POST', target: keyUrl(key, {}), body: encodeParams(form) })
      : await put(cluster, key, { prevExist: 'false' }, form, true)
  printEvent(result.event, result.index, flags.output)
}

async function set(cluster: EtcdctlCluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const query = { prevValue: flags.swapWithValue, prevIndex: flags.swapWithIndex }
  const { event, index } = await put(cluster, key, query, form)
  printEvent(event, index, flags.output)
}

async function update(cluster: EtcdctlCluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const { event, index } = await put(cluster, key, { prevExist: 'true' }, form)
  printEvent(event, index, flags.output)
}

/** @param prevExist Whether the directory must already exist or must not. Undefined sets no condition. */
async function putDirectory(
  cluster: EtcdctlCluster,
  key: string,
  flags: KeyFlags,
  prevExist: 'true' | 'false' | undefined,
): Promise<void> {
  const usesShortError = prevExist === 'false'
  const { event, index } = await put(cluster, key, { dir: 'true', prevExist }, { ttl: ttlOf(flags) }, usesShortError)
  if (!isSimpleOutput(flags)) printEvent(event, index, flags.output)
}

async function remove(cluster: EtcdctlCluster, key: string, flags: KeyFlags): Promise<void> {
  const query = {
    dir: flags.dir,
    recursive: flags.recursive,
    prevValue: flags.withValue,
    prevIndex: flags.withIndex,
  }
  const { event, index } = await sendKeyRequest(cluster, {
    method: 'DELETE',
    target: keyUrl(key, query),
    usesShortError: true,
  })
  if (event.node.dir !== true || !isSimpleOutput(flags)) printEvent(event, index, flags.output)
}

async function get(cluster: EtcdctlCluster, key: string, flags: KeyFlags): Promise<void> {
  const { event, index } = await read(cluster, key, flags)
  if (event.node.dir === true)
    throw new CommandFailed(
      ETCDCTL_EXIT.error,
      `${event.node.key ?? ''}: is a directory`,
      hintLine('muster ls lists a directory'),
    )
  printEvent(event, index, flags.output)
}

async function list(cluster: EtcdctlCluster, key: string, flags: KeyFlags): Promise<void> {
  const { event, index } = await read(cluster, key, flags)
  const { node } = event
  if (!isSimpleOutput(flags)) {
    printEvent(event, index, flags.output)
    return
  }
  const lines: string[] = node.dir === true ? [] : [node.key ?? '']
  for (const child of node.nodes ?? []) collectNames(child, flags.p === true, lines)
  printNames(lines)
}

function collectNames(node: NodeJson, appendsSlash: boolean, lines: string[]): void {
  lines.push(`${node.key ?? ''}${appendsSlash && node.dir === true ? '/' : ''}`)
  for (const child of node.nodes ?? []) collectNames(child, appendsSlash, lines)
}

interface KeyResult {
  readonly event: EventJson
  readonly index: number
}

async function read(cluster: EtcdctlCluster, key: string, flags: KeyFlags): Promise<KeyResult> {
  const query = { quorum: flags.quorum === true, recursive: flags.recursive === true, sorted: flags.sort === true }
  const response = await cluster.send({ method: 'GET', target: keyUrl(key, query) })
  // Use status 5 for a stale "not found", because a script may take status 4 as proof that the key does not exist.
  if (response.status === 404 && response.isStale && flags.allowStale !== true)
    throw new CommandFailed(ETCDCTL_EXIT.unhealthy, `Error:  ${formatKeyError(response)}`)
  return parseKeyResponse(response)
}

function put(
  cluster: EtcdctlCluster,
  key: string,
  query: UrlParams,
  form: UrlParams,
  usesShortError = false,
): Promise<KeyResult> {
  return sendKeyRequest(cluster, {
    method: 'PUT',
    target: keyUrl(key, query),
    body: encodeParams(form),
    usesShortError,
  })
}

async function sendKeyRequest(cluster: EtcdctlCluster, request: EtcdctlRequest): Promise<KeyResult> {
  return parseKeyResponse(await cluster.send(request))
}

/** @throws RequestFailed with the server's message if the response is an error. */
function parseKeyResponse(response: EtcdctlResponse): KeyResult {
  const { status, index, text } = response
  if (status === 200 || status === 201) return { event: parseEvent(text), index }
  throw new RequestFailed(formatKeyError(response))
}

/** @throws RequestFailed if the text is not an event. */
export function parseEvent(text: string): EventJson {
  if (text === '') throw new RequestFailed('client: response body is empty')
  const event = parseJson(text) as EventJson | null
  if (typeof event?.action !== 'string') throw new RequestFailed(INVALID_JSON_MESSAGE)
  return { ...event, node: event.node ?? {} }
}

/** Formats an error response of the keys API as etcdctl does. @throws RequestFailed if the text is not JSON. */
export function formatKeyError(response: EtcdctlResponse): string {
  const body = parseErrorBody(response) as {
    errorCode?: number
    message?: string
    cause?: string
    index?: number
  } | null
  return printable(`${body?.errorCode ?? 0}: ${body?.message ?? ''} (${body?.cause ?? ''}) [${body?.index ?? 0}]`)
}

/** Rejects an empty value. etcdctl treats it as no condition, so a script with an unset variable would overwrite any value. */
function parsePrevValue(text: string): string {
  if (text === '')
    throw new InvalidArgumentError('the API cannot compare with an empty value. Compare the index instead')
  return text
}

/** Rejects index 0, which etcdctl treats as no condition. */
function parsePrevIndex(text: string): number {
  const index = parseGoInteger(text)
  if (index < 1) throw new InvalidArgumentError('no key has that index. To write only a new key, use muster mk')
  return index
}

/** Rejects a negative TTL. etcdctl treats it as no TTL, so a key that should already have expired would stay forever. */
function parseTtl(text: string): number {
  const seconds = parseGoInteger(text)
  if (seconds < 0) throw new InvalidArgumentError('a TTL is not negative')
  return seconds
}

/** In the simple format, etcdctl prints nothing for changes to directories. */
function isSimpleOutput({ output = 'simple' }: KeyFlags): boolean {
  return output === 'simple'
}

function ttlOf({ ttl = 0 }: KeyFlags): number | undefined {
  return ttl > 0 ? ttl : undefined
}

/** Returns the second argument, or else all of standard input. @throws CommandFailed when there is neither. */
async function readValue(args: readonly string[]): Promise<string | Buffer> {
  const [, value] = args
  // Node.js replaces each invalid UTF-8 byte of an argument with U+FFFD.
  if (value?.includes('\ufffd')) throw notUtf8Error('If it really has the character U+FFFD, give it on standard input')
  if (value !== undefined) return value
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > STDIN_BYTES_MAX)
      throw new CommandFailed(
        ETCDCTL_EXIT.error,
        `Error:  value is longer than ${STDIN_BYTES_MAX} bytes`,
        hintLine('no member takes so much; split what is on standard input over several keys'),
      )
    chunks.push(chunk)
  }
  if (bytes === 0)
    throw new CommandFailed(
      ETCDCTL_EXIT.error,
      'Error:  value required',
      hintLine('give the value after the key, separated by a space, or on standard input'),
    )
  const input = Buffer.concat(chunks)
  if (!isUtf8(input)) throw notUtf8Error('Convert text with iconv')
  return input
}

/** The API returns values in JSON, which would replace invalid UTF-8 bytes. */
function notUtf8Error(advice: string): CommandFailed {
  return new CommandFailed(
    ETCDCTL_EXIT.error,
    'Error:  value is not UTF-8, so it could not be read back',
    hintLine(`encode binary data with base64. ${advice}`),
  )
}

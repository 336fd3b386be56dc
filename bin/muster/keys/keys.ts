/**
 * `muster get`, `set`, `mk`, `update`, `rm` and those for directories: etcdctl's commands on keys.
 *
 * Owns: their flags, what each asks, values from standard input. Leaves to others: the way to a server (cluster), how
 * outcomes are shown (print).
 */

import { Buffer, isUtf8 } from 'node:buffer'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import type { EventJson, NodeJson } from '../../../src/client/keys/node.ts'
import { printable } from '../../../src/platform/printable.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { integer, withUnit } from '../cli/go-values.ts'
import { hintLine } from '../cli/hints.ts'
import { printNames } from '../cli/output.ts'
import { Cluster, parseJson, type Question, type Reply } from '../etcdctl/cluster.ts'
import { acting, command, examples } from '../etcdctl/command.ts'
import { AskFailed, CommandFailed, INVALID_JSON, reported, STATUS } from '../etcdctl/failures.ts'
import { encodePairs, keyUrl, type Pairs } from '../etcdctl/go-url.ts'
import { printEvent } from '../etcdctl/print.ts'
import { adviceOnKeyError } from './key-hints.ts'

/** Bytes of a value that standard input may hold: no member takes a longer request. */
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

const TTL = ['--ttl <SECONDS>', 'time to live; 0 never expires', withUnit(ttlSeconds)] as const

/** Adds the commands. */
export function addKeyCommands(program: Command): void {
  command(program, 'mk', 'create a key; fails if it exists', '<key> [value]')
    .option('--in-order', 'create a key in the directory <key>, named so that it sorts last')
    .option(...TTL)
    .addHelpText('after', examples('mk /lock mine --ttl 30', 'mk --in-order /queue job', 'echo job | muster mk /a'))
    .action(onKey(make))
  command(program, 'mkdir', 'create a directory; fails if it exists', '<key>')
    .option(...TTL)
    .addHelpText('after', examples('mkdir /services', 'mkdir /sessions/1 --ttl 60'))
    .action(onKey((cluster, key, flags) => putDirectory(cluster, key, flags, 'false')))
  command(program, 'rm', 'remove a key or a directory', '<key>')
    .option('--dir', 'allow removing an empty directory')
    .option('-r, --recursive', 'remove a directory with everything in it')
    .option('--with-value <VALUE>', 'only if the key has this value', comparedValue)
    .option('--with-index <INDEX>', 'only if the key was last modified at this index', comparedIndex)
    .addHelpText('after', examples('rm /a', 'rm /services -r', 'rm /lock --with-value mine'))
    .action(onKey(remove))
  command(program, 'rmdir', 'remove a key or an empty directory', '<key>')
    .addHelpText('after', examples('rmdir /services'))
    .action(onKey((cluster, key, flags) => remove(cluster, key, { ...flags, dir: true })))
  command(program, 'get', 'print the value of a key', '<key>')
    .option('--sort', 'sort by name')
    .option('-q, --quorum', 'confirm with a majority, so that the result is never stale')
    .addHelpText('after', examples('get /a', 'get /a --quorum', '-o json get /a'))
    .action(onKey(get))
  command(program, 'ls', 'list a directory', '[key]')
    .option('--sort', 'sort by name')
    .option('-r, --recursive', 'list subdirectories too')
    .option('-p', 'append a slash to directories')
    .option('-q, --quorum', 'confirm with a majority, so that the result is never stale')
    .addHelpText('after', examples('ls', 'ls /services -r -p --sort'))
    .action(onKey(list, '/'))
  command(program, 'set', 'set the value of a key', '<key> [value]')
    .option(...TTL)
    .option('--swap-with-value <VALUE>', 'only if the key has this value', comparedValue)
    .option('--swap-with-index <INDEX>', 'only if the key was last modified at this index', comparedIndex)
    .addHelpText('after', examples('set /a 1', 'set /a --ttl 30 <file', 'set /a 2 --swap-with-value 1', 'set -- /a -5'))
    .action(onKey(set))
  command(program, 'setdir', 'create a directory, replacing a key of that name', '<key>')
    .option(...TTL)
    .addHelpText('after', examples('setdir /services'))
    .action(onKey((cluster, key, flags) => putDirectory(cluster, key, flags, undefined)))
  command(program, 'update', 'change the value of a key; fails if it is missing', '<key> [value]')
    .option(...TTL)
    .addHelpText('after', examples('update /a 2'))
    .action(onKey(update))
  command(program, 'updatedir', 'change the TTL of a directory', '<key>')
    .option(...TTL)
    .addHelpText('after', examples('updatedir /sessions/1 --ttl 60'))
    .action(onKey((cluster, key, flags) => putDirectory(cluster, key, flags, 'true')))
}

type Work = (cluster: Cluster, key: string, flags: KeyFlags, args: readonly string[]) => Promise<void>

/** A command's action: finds the cluster, then the key among the arguments. */
function onKey(work: Work, keyDefault?: string): ReturnType<typeof acting> {
  return acting(async (made) => {
    const flags: KeyFlags = made.optsWithGlobals()
    await using cluster = await Cluster.open(flags)
    const key = made.args[0] ?? keyDefault
    if (key === undefined)
      throw new CommandFailed(
        STATUS.wrong,
        'Error:  key required',
        hintLine(`usage: muster ${made.name()} ${made.usage()}`),
      )
    try {
      await work(cluster, key, flags, made.args)
    } catch (error) {
      const advice = error instanceof AskFailed ? adviceOnKeyError(made.name(), error.message) : undefined
      if (advice === undefined) throw reported(STATUS.refused, error)
      throw new CommandFailed(STATUS.refused, reported(STATUS.refused, error).message + hintLine(advice))
    }
  })
}

async function make(cluster: Cluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const found =
    flags.inOrder === true
      ? await ask(cluster, { method: 'POST', target: keyUrl(key, {}), body: encodePairs(form) })
      : await put(cluster, key, { prevExist: 'false' }, form, true)
  printEvent(found.event, found.index, flags.output)
}

async function set(cluster: Cluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const query = { prevValue: flags.swapWithValue, prevIndex: flags.swapWithIndex }
  const { event, index } = await put(cluster, key, query, form)
  printEvent(event, index, flags.output)
}

async function update(cluster: Cluster, key: string, flags: KeyFlags, args: readonly string[]): Promise<void> {
  const form = { value: await readValue(args), ttl: ttlOf(flags) }
  const { event, index } = await put(cluster, key, { prevExist: 'true' }, form)
  printEvent(event, index, flags.output)
}

/** @param prevExist What must hold of the directory before; undefined: nothing. */
async function putDirectory(
  cluster: Cluster,
  key: string,
  flags: KeyFlags,
  prevExist: 'true' | 'false' | undefined,
): Promise<void> {
  const once = prevExist === 'false'
  const { event, index } = await put(cluster, key, { dir: 'true', prevExist }, { ttl: ttlOf(flags) }, once)
  if (!isSimple(flags)) printEvent(event, index, flags.output)
}

async function remove(cluster: Cluster, key: string, flags: KeyFlags): Promise<void> {
  const query = {
    dir: flags.dir,
    recursive: flags.recursive,
    prevValue: flags.withValue,
    prevIndex: flags.withIndex,
  }
  const { event, index } = await ask(cluster, { method: 'DELETE', target: keyUrl(key, query), once: true })
  if (event.node.dir !== true || !isSimple(flags)) printEvent(event, index, flags.output)
}

async function get(cluster: Cluster, key: string, flags: KeyFlags): Promise<void> {
  const { event, index } = await read(cluster, key, flags)
  if (event.node.dir === true)
    throw new CommandFailed(
      STATUS.wrong,
      `${event.node.key ?? ''}: is a directory`,
      hintLine('muster ls lists a directory'),
    )
  printEvent(event, index, flags.output)
}

async function list(cluster: Cluster, key: string, flags: KeyFlags): Promise<void> {
  const { event, index } = await read(cluster, key, flags)
  const { node } = event
  if (!isSimple(flags)) {
    printEvent(event, index, flags.output)
    return
  }
  const lines: string[] = node.dir === true ? [] : [node.key ?? '']
  for (const below of node.nodes ?? []) collect(below, flags.p === true, lines)
  printNames(lines)
}

function collect(node: NodeJson, slash: boolean, lines: string[]): void {
  lines.push(`${node.key ?? ''}${slash && node.dir === true ? '/' : ''}`)
  for (const below of node.nodes ?? []) collect(below, slash, lines)
}

interface FoundEvent {
  readonly event: EventJson
  readonly index: number
}

async function read(cluster: Cluster, key: string, flags: KeyFlags): Promise<FoundEvent> {
  const query = { quorum: flags.quorum === true, recursive: flags.recursive === true, sorted: flags.sort === true }
  const reply = await cluster.ask({ method: 'GET', target: keyUrl(key, query) })
  // A script may take status 4 to mean that the key does not exist.
  if (reply.status === 404 && reply.isStale && flags.allowStale !== true)
    throw new CommandFailed(STATUS.unhealthy, `Error:  ${refusal(reply.text)}`)
  return foundIn(reply)
}

function put(cluster: Cluster, key: string, query: Pairs, form: Pairs, once = false): Promise<FoundEvent> {
  return ask(cluster, { method: 'PUT', target: keyUrl(key, query), body: encodePairs(form), once })
}

async function ask(cluster: Cluster, question: Question): Promise<FoundEvent> {
  return foundIn(await cluster.ask(question))
}

/** @throws AskFailed with the server's message when it refuses. */
function foundIn({ status, index, text }: Reply): FoundEvent {
  if (status === 200 || status === 201) return { event: eventOf(text), index }
  throw new AskFailed(refusal(text))
}

/** An event; @throws AskFailed when the text is none. */
export function eventOf(text: string): EventJson {
  if (text === '') throw new AskFailed('client: response body is empty')
  const event = parseJson(text) as EventJson | null
  if (typeof event?.action !== 'string') throw new AskFailed(INVALID_JSON)
  return { ...event, node: event.node ?? {} }
}

/** The error of the keys API as etcdctl prints it. @throws AskFailed when the text is none. */
export function refusal(text: string): string {
  const said = parseJson(text) as { errorCode?: number; message?: string; cause?: string; index?: number } | null
  return printable(`${said?.errorCode ?? 0}: ${said?.message ?? ''} (${said?.cause ?? ''}) [${said?.index ?? 0}]`)
}

/** etcdctl takes an empty value for no condition, so a script with an unset variable overwrites anything. */
function comparedValue(text: string): string {
  if (text === '')
    throw new InvalidArgumentError('the API cannot compare with an empty value. Compare the index instead')
  return text
}

/** Likewise with index 0. */
function comparedIndex(text: string): number {
  const index = integer(text)
  if (index < 1) throw new InvalidArgumentError('no key has that index. To write only a new key, use muster mk')
  return index
}

/** etcdctl takes a negative TTL for none, so a key that is overdue would stay for ever. */
function ttlSeconds(text: string): number {
  const seconds = integer(text)
  if (seconds < 0) throw new InvalidArgumentError('a TTL is not negative')
  return seconds
}

/** Of directories etcdctl says nothing in this form. */
function isSimple({ output = 'simple' }: KeyFlags): boolean {
  return output === 'simple'
}

function ttlOf({ ttl = 0 }: KeyFlags): number | undefined {
  return ttl > 0 ? ttl : undefined
}

/** The second argument, or all of standard input. @throws CommandFailed when there is neither. */
async function readValue(args: readonly string[]): Promise<string | Buffer> {
  const [, value] = args
  // Node.js has put that character in the place of each byte that is not UTF-8.
  if (value?.includes('\ufffd')) throw notText('If it really has the character U+FFFD, give it on standard input')
  if (value !== undefined) return value
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of process.stdin as AsyncIterable<Buffer>) {
    bytes += piece.length
    if (bytes > STDIN_BYTES_MAX)
      throw new CommandFailed(
        STATUS.wrong,
        `Error:  value is longer than ${STDIN_BYTES_MAX} bytes`,
        hintLine('no member takes so much; split what is on standard input over several keys'),
      )
    pieces.push(piece)
  }
  if (bytes === 0)
    throw new CommandFailed(
      STATUS.wrong,
      'Error:  value required',
      hintLine('give the value after the key, separated by a space, or on standard input'),
    )
  const whole = Buffer.concat(pieces)
  if (!isUtf8(whole)) throw notText('Convert text with iconv')
  return whole
}

/** The API returns values in JSON, which would replace such bytes. */
function notText(advice: string): CommandFailed {
  return new CommandFailed(
    STATUS.wrong,
    'Error:  value is not UTF-8, so it could not be read back',
    hintLine(`encode binary data with base64. ${advice}`),
  )
}

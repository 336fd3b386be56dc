/**
 * Defines the servers that can be benchmarked (the contenders) and their command lines: this muster, another checkout of muster, or etcd.
 */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import process from 'node:process'
import type { Dispatcher } from 'undici'

/** The root of this checkout. */
export const CHECKOUT_ROOT = resolve(import.meta.dirname, '..')

/** The options that one member is started with. */
export interface MemberOptions {
  readonly name: string
  readonly dataDir: string
  readonly clientUrl: string
  readonly peerUrl: string
  /** All members, as `name=peerUrl,…`. */
  readonly initialCluster: string
}

/** A server that can be measured. */
export interface Contender {
  /** The contender's name in the results table. */
  readonly label: string
  readonly version: string
  /** Builds the command line of one member. `nodeArgs` are options for Node.js itself and are ignored for etcd. */
  command(
    options: MemberOptions,
    nodeArgs: readonly string[],
  ): { readonly file: string; readonly args: readonly string[] }
  /** Missing if the server has the v2 API. */
  readonly probes?: Probes
}

/** Requests to the member at a URL. */
export interface Probes {
  isServing(url: string): Promise<boolean>
  isLeader(url: string, token: string | undefined): Promise<boolean>
  /** Returns the HTTP status. */
  write(url: string, key: string, value: string, dispatcher: Dispatcher): Promise<number>
}

/**
 * Resolves a contender's name from the command line: `muster`, `etcd`, or the path of another checkout of muster.
 *
 * @throws Error if there is no such contender.
 */
export function resolveContender(name: string): Contender {
  if (name === 'etcd') return etcdContender()
  const root = name === 'muster' ? CHECKOUT_ROOT : resolve(name)
  if (!existsSync(serverScriptOf(root))) throw new Error(`${serverScriptOf(root)} is missing: npm run build makes it`)
  return musterContender(root, name === 'muster' ? 'muster' : 'other muster')
}

/** The same contender with more flags. Each replaces a flag of the same name. */
export function withFlags(base: Contender, flags: readonly string[]): Contender {
  const names = flags.map((flag) => flag.split('=')[0])
  const command: Contender['command'] = (options, nodeArgs) => {
    const { file, args } = base.command(options, nodeArgs)
    return { file, args: [...args.filter((arg) => !names.includes(arg.split('=')[0])), ...flags] }
  }
  return { ...base, command }
}

/** Whether a program is on PATH. */
export function isInstalled(program: string): boolean {
  const folders = (process.env['PATH'] ?? '').split(':')
  return folders.some((folder) => folder !== '' && existsSync(join(folder, program)))
}

/** The commit of a checkout, followed by `+` if it has uncommitted changes. `unknown` outside a repository. */
export function commitOf(root: string): string {
  try {
    const git = (...args: string[]) =>
      execFileSync('git', ['-C', root, ...args], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    const changed = git('status', '--porcelain', '--untracked-files=no', '--', 'src', 'bin').trim() !== ''
    return git('rev-parse', '--short', 'HEAD').trim() + (changed ? '+' : '')
  } catch {
    return 'unknown'
  }
}

/** The path of the built server. The benchmark runs the build that users get, not the sources. */
function serverScriptOf(root: string): string {
  return join(root, 'dist', 'bin', 'musterd.js')
}

function musterContender(root: string, label: string): Contender {
  return {
    label,
    version: `commit ${commitOf(root)} on Node.js ${process.versions.node}`,
    command: (options, nodeArgs) => ({
      file: process.execPath,
      args: [...nodeArgs, serverScriptOf(root), ...commonFlags(options), '--log-level=warn'],
    }),
  }
}

function etcdContender(): Contender {
  const version =
    /etcd Version: (\S+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))?.[1] ?? 'unknown'
  const flags = ['--enable-v2=true', '--logger=zap', '--log-outputs=stderr', '--log-level=error']
  return {
    label: 'etcd',
    version,
    command: (options) => ({ file: 'etcd', args: [...commonFlags(options), ...flags] }),
  }
}

/** The flags that muster and every version of etcd share. */
export function commonFlags(options: MemberOptions): readonly string[] {
  return [
    `--name=${options.name}`,
    `--data-dir=${options.dataDir}`,
    `--listen-client-urls=${options.clientUrl}`,
    `--advertise-client-urls=${options.clientUrl}`,
    `--listen-peer-urls=${options.peerUrl}`,
    `--initial-advertise-peer-urls=${options.peerUrl}`,
    `--initial-cluster=${options.initialCluster}`,
    '--initial-cluster-state=new',
    '--initial-cluster-token=bench',
  ]
}

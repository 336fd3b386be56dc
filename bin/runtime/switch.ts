/**
 * Finds or downloads a newer Node.js, and restarts the command on it. Everything in this folder must run on Node.js 18.
 *
 * The runtime is not an optional dependency of the package. npm would link its `node` into the user's project, whose scripts would then run
 * on it. And users with a recent Node.js would download 50 MB for nothing.
 */

import { accessSync, chmodSync, constants, existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { tooOldMessage } from '../../src/platform/node-version.ts'
import { findPackageFolder } from '../../src/platform/package-version.ts'
import { userCacheFolder } from '../loading/cache-folders.ts'
import { fetchRelease, isUsable } from './fetch.ts'
import { rewriteLauncher } from './launchers.ts'
import { runAsChild } from './relay.ts'
import { releasesFor } from './releases.ts'

/** Runs this command line on the newer Node.js, or prints why none is available. @param name The command's name, as the user types it. */
export async function switchRuntime(name: string): Promise<never> {
  const log = (text: string): boolean => process.stderr.write(`${name}: ${text}\n`)
  try {
    const root = findPackageFolder()
    if (root === undefined) throw new Error('this installation has no package.json')
    const node = findOrFetchNode(root, log)
    const commands = ['muster.js', 'musterd.js'].map((file) => join(root, 'dist', 'bin', file))
    if (node.startsWith(join(root, '/'))) {
      for (const command of commands)
        if (existsSync(command) && isWritable(dirname(command))) rewriteLauncher(command, node)
    }
    const args = [...process.execArgv, ...process.argv.slice(1)]
    // From 22.15 on, Node.js can replace its own process.
    if (process.platform !== 'win32') process.execve?.(node, [node, ...args], process.env)
    return await runAsChild(node, args)
  } catch (error) {
    log(`${tooOldMessage()}, and no other could be set up: ${(error as Error).message}`)
    log('install a newer Node.js, or use the archive or the Debian package, which include one (docs/install.md)')
    process.exit(1)
  }
}

function findOrFetchNode(root: string, log: (text: string) => void): string {
  const releases = releasesFor(process.platform, process.arch)
  const cache = userCacheFolder()
  // Prefer the package's own directory. It serves every user of the machine, and is removed with the package.
  const folders = [join(root, 'dist'), ...(cache === undefined ? [] : [cache])]
  const pathIn = (baseFolder: string, version: string): string =>
    join(baseFolder, 'runtime', `node-${version}-${process.arch}`)
  const devDependencyNode = join(root, 'node_modules', 'node', 'bin', 'node')
  const candidates = [
    devDependencyNode,
    ...folders.flatMap((baseFolder) => releases.map(({ version }) => pathIn(baseFolder, version))),
  ]
  const found = candidates.find((path) => existsSync(path) && isUsable(path))
  if (found !== undefined) return found

  if (releases.length === 0) throw new Error(`there is no build for ${process.platform} on ${process.arch}`)
  const baseFolder = folders.find((folder) => makeWritable(join(folder, 'runtime')))
  if (baseFolder === undefined) {
    throw new Error(`cannot write to ${folders.join(' or ')}; run this command once as the user who installed it`)
  }
  for (const release of releases) {
    log(`${tooOldMessage()}: fetching Node.js ${release.version} with npm, which is needed once`)
    const target = pathIn(baseFolder, release.version)
    if (fetchRelease(release, target)) return target
  }
  throw new Error('the builds in the registry do not run on this machine; on Linux they need glibc 2.28 or newer')
}

function makeWritable(folder: string): boolean {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    chmodSync(folder, 0o755)
    return isWritable(folder)
  } catch {
    return false
  }
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch {
    return false
  }
}

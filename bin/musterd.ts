#!/usr/bin/env node
/**
 * The server's command.
 *
 * Owns: the check of Node.js's version, and command lines that begin with a program: etcd's images have no entrypoint, so those written
 * for them say `etcd …` or `etcdctl …`. Imports the rest only after that, so that an old Node.js gets a sentence and not a stack.
 */
import { basename } from 'node:path'
import process from 'node:process'
import { refuseCommand } from '../src/platform/node-version.ts'
import { serverCacheFolder } from './loading/cache-folders.ts'

const reason = refuseCommand('musterd')
if (reason !== undefined) {
  process.stderr.write(`${reason}\n`)
  process.exit(1)
}

const program = basename(process.argv[2] ?? '')
const isTool = program === 'etcdctl' || program === 'muster'
if (isTool || program === 'etcd' || program === 'musterd') process.argv.splice(2, 1)
if (isTool) await import('./muster.ts')
else {
  const { raiseHeapLimit } = await import('./musterd/heap-limit.ts')
  raiseHeapLimit()
  await (await import('./loading/from-sources.ts')).runServer(serverCacheFolder())
}

#!/usr/bin/env node
/**
 * The server's command.
 *
 * Owns: the check of Node.js's version, and command lines that begin with a program: etcd's images have no entrypoint, so those written
 * for them say `etcd …` or `etcdctl …`. Imports the rest only after that, because an old Node.js cannot load it.
 */
import { basename } from 'node:path'
import process from 'node:process'
import { isTooOld } from '../src/platform/node-version.ts'
import { serverCacheFolder } from './loading/cache-folders.ts'

if (isTooOld()) await (await import('./runtime/switch.ts')).switchRuntime('musterd')

const program = basename(process.argv[2] ?? '')
const isTool = program === 'etcdctl' || program === 'muster'
if (isTool || program === 'etcd' || program === 'musterd') process.argv.splice(2, 1)
if (isTool) await import('./muster.ts')
else {
  const { setHeapLimit } = await import('./musterd/heap-limit.ts')
  setHeapLimit()
  await (await import('./loading/from-sources.ts')).runServer(serverCacheFolder())
}

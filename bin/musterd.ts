#!/usr/bin/env node
/**
 * Entry point of the `musterd` server.
 *
 * It checks the Node.js version before it imports the server, because an old Node.js cannot load that code. It also accepts a program name
 * as the first argument: etcd's container images have no entrypoint, so command lines written for them begin with `etcd` or `etcdctl`.
 */
import { basename } from 'node:path'
import process from 'node:process'
import { isTooOld } from '../src/platform/node-version.ts'
import { serverCacheFolder } from './loading/cache-folders.ts'

if (isTooOld()) await (await import('./runtime/switch.ts')).switchRuntime('musterd')

const program = basename(process.argv[2] ?? '')
const isCli = program === 'etcdctl' || program === 'muster'
if (isCli || program === 'etcd' || program === 'musterd') process.argv.splice(2, 1)
if (isCli) await import('./muster.ts')
else {
  const { setHeapLimit } = await import('./musterd/heap-limit.ts')
  setHeapLimit()
  await (await import('./loading/from-sources.ts')).runServer(serverCacheFolder())
}

#!/usr/bin/env node
/**
 * Entry point of the `muster` CLI.
 *
 * It checks the Node.js version before it imports `muster/main.ts`, because an old Node.js cannot load that code.
 */
import process from 'node:process'
import { isTooOld } from '../src/platform/node-version.ts'
import { cliCacheFolder } from './loading/cache-folders.ts'
import { hideSecretArguments } from './runtime/process-title.ts'

hideSecretArguments()
if (isTooOld()) await (await import('./runtime/switch.ts')).switchRuntime('muster')
// By default this signal starts Node.js's debugger, which any local user can connect to. Commands that forward the signal add their own
// listener.
process.on('SIGUSR1', () => {})

await (await import('./loading/from-sources.ts')).runCli(cliCacheFolder())

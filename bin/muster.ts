#!/usr/bin/env node
/**
 * The tool's command.
 *
 * Owns: the check of Node.js's version. Imports the rest (`muster/main.ts`) only after that, because an old Node.js cannot load it.
 */
import process from 'node:process'
import { isTooOld } from '../src/platform/node-version.ts'
import { toolCacheFolder } from './loading/cache-folders.ts'
import { hideSecretArguments } from './runtime/process-title.ts'

hideSecretArguments()
if (isTooOld()) await (await import('./runtime/switch.ts')).switchRuntime('muster')
// Node.js opens its debugger on this signal, for anybody on this machine. Commands that pass it on have a listener of their own.
process.on('SIGUSR1', () => {})

await (await import('./loading/from-sources.ts')).runTool(toolCacheFolder())

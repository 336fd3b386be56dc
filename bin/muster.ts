#!/usr/bin/env node
/**
 * The tool's command.
 *
 * Owns: the check of Node.js's version. Imports the rest (`muster/main.ts`) only after that, so that an old Node.js gets a sentence and not
 * a stack.
 */
import process from 'node:process'
import { refuseCommand } from '../src/platform/node-version.ts'
import { toolCacheFolder } from './loading/cache-folders.ts'

const reason = refuseCommand('muster')
if (reason !== undefined) {
  process.stderr.write(`${reason}\n`)
  process.exit(1)
}
// Node.js opens its debugger on this signal, for anybody on this machine. Commands that pass it on have a listener of their own.
process.on('SIGUSR1', () => {})

await (await import('./loading/from-sources.ts')).runTool(toolCacheFolder())

/**
 * npm's `postinstall`: runs a command once, so that on an old Node.js it sets up its runtime now (bin/runtime/). Later it may lack the
 * network, or the right to write here.
 *
 * Never fails the installation: the library needs none of this, and a command tries again when it is run.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

const command = fileURLToPath(new URL('../dist/bin/muster.js', import.meta.url))
// The user's Node.js is the one that runs npm. In a clone, this script runs on the pinned one.
const node = process.env['npm_node_execpath'] ?? process.execPath
if (existsSync(command)) {
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' }
  spawnSync(node, [command, '--version'], { env, stdio: ['ignore', 'ignore', 'inherit'] })
}

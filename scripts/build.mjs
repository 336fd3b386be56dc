/**
 * `npm run build`: makes a fresh `dist/`, which is what the package and the image hold: the library compiled, the commands bundled, the console.
 *
 * Removes the old `dist/` first, so that a deleted source leaves nothing behind.
 */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { buildCommands } from './bundle.mjs'
import { buildConsole } from './console.mjs'
import { root } from './dist-folder.mjs'

rmSync(join(root, 'dist'), { recursive: true, force: true })
const compiler = spawnSync('tsc', ['-p', 'tsconfig.build.json'], { cwd: root, stdio: 'inherit' })
if (compiler.error !== undefined) process.stderr.write(`build: cannot run tsc: ${compiler.error.message}\n`)
if (compiler.status !== 0) process.exit(1)
await buildConsole()
await buildCommands()

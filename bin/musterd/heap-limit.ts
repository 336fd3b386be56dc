/**
 * Lets V8's heap grow to what the container or machine allows.
 *
 * Owns: starting Node.js again with a higher limit, in the same process. By itself V8 takes half of the memory and at most 4 GiB, and the limit
 * cannot be changed once it runs. Where the limit stays low, the member refuses writes sooner (`src/platform/supervisor/memory-limit.ts`).
 */
import process from 'node:process'
import { allowedBytes, HEAP_PERCENT, nodeOptions } from '../../src/platform/supervisor/memory-limit.ts'

/** Does not return if it starts again. Call it before anything is read or opened. */
export function raiseHeapLimit(): void {
  if (/--max-(old-space|heap)-size/.test(nodeOptions()) || wouldLoseSomething()) return
  const mebibytes = Math.floor((allowedBytes() * HEAP_PERCENT) / 100 / 2 ** 20)
  const words = [process.argv0, `--max-old-space-size=${mebibytes}`, ...process.execArgv, ...process.argv.slice(1)]
  process.execve?.(process.execPath, words, process.env)
}

/** Only the three standard streams stay open, and Node.js's permissions may forbid the call. */
function wouldLoseSomething(): boolean {
  const settings = Object.entries(process.env).filter(([name]) => /^(MUSTER|ETCD)_/.test(name))
  const namesDescriptor = /\/(dev|proc\/self)\/fd\//.test([...process.argv, ...settings.flat()].join(' '))
  const isAttached = process.channel !== undefined || /--(inspect|permission)/.test(nodeOptions())
  return namesDescriptor || isAttached || process.platform === 'win32'
}

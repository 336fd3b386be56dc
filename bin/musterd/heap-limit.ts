/**
 * Lets V8's heap grow to what the container or machine allows.
 *
 * Owns: starting Node.js again with that limit, in the same process. By itself V8 takes half of the memory and at most 4 GiB, and the limit
 * cannot be changed once it runs. Where the limit stays low, the member refuses writes sooner (`src/platform/supervisor/memory-limit.ts`).
 */

import { totalmem } from 'node:os'
import process from 'node:process'
import { allowedBytes, HEAP_PERCENT, nodeOptions } from '../../src/platform/supervisor/memory-limit.ts'

/** What the launcher of the packages passes. Node.js takes it of the memory that it finds itself. */
const LAUNCHER_OPTION = `--max-old-space-size-percentage=${HEAP_PERCENT}`

/**
 * Does not return if it starts again. Call it before anything is opened.
 *
 * @param statedBytes `--memory-limit-bytes`, once the options are read.
 */
export function setHeapLimit(statedBytes = 0): void {
  const wanted = optionFor(allowedBytes(statedBytes))
  const [first] = process.execArgv
  const byNode = optionFor(Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem()))
  if (wanted === (first === LAUNCHER_OPTION ? byNode : first)) return
  const isOurs = first === LAUNCHER_OPTION || first === optionFor(allowedBytes())
  const others = process.execArgv.slice(isOurs ? 1 : 0)
  if (/--max-(old-space|heap)-size/.test(nodeOptions(others)) || wouldLoseSomething(statedBytes > 0)) return
  process.execve?.(process.execPath, [process.argv0, wanted, ...others, ...process.argv.slice(1)], process.env)
}

function optionFor(memoryBytes: number): string {
  return `--max-old-space-size=${Math.floor((memoryBytes * HEAP_PERCENT) / 100 / 2 ** 20)}`
}

/** Only the three standard streams stay open, and Node.js's permissions may forbid the call. */
function wouldLoseSomething(hasReadOptions: boolean): boolean {
  const settings = Object.entries(process.env).filter(([name]) => /^(MUSTER|ETCD)_/.test(name))
  const words = [...process.argv, ...settings.flat()].join(' ')
  const namesDescriptor = /\/(dev|proc\/self)\/fd\//.test(words) || (hasReadOptions && words.includes('/dev/stdin'))
  const isAttached = process.channel !== undefined || /--(inspect|permission)/.test(nodeOptions())
  return namesDescriptor || isAttached || process.platform === 'win32'
}

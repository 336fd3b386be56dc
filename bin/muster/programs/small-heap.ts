/** Trades speed for memory in a process that runs beside every copy of a service, and mostly waits. */
import { setFlagsFromString } from 'node:v8'

const FLAGS = [
  // The optimizing compilers take 5 to 10 MiB, which malloc does not give back.
  ...['--no-turbofan', '--no-maglev', '--no-sparkplug', '--no-wasm-tier-up', '--no-wasm-dynamic-tiering'],
  // Otherwise the garbage of a few thousand checks doubles the process before V8 collects it.
  ...['--optimize-for-size', '--semi-space-growth-factor=1', '--no-parallel-scavenge'],
]

/** Call it when the code is loaded: V8 refuses cached code that was compiled under other flags. */
export function keepHeapSmall(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}

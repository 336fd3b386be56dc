/** Trades speed for memory in `muster run`, which runs next to every service instance and is mostly idle. */
import { setFlagsFromString } from 'node:v8'

const FLAGS = [
  // The optimizing compilers use 5 to 10 MiB, which malloc does not return to the system.
  ...['--no-turbofan', '--no-maglev', '--no-sparkplug', '--no-wasm-tier-up', '--no-wasm-dynamic-tiering'],
  // Otherwise the garbage from a few thousand health checks doubles the process's memory before V8 collects it.
  ...['--optimize-for-size', '--semi-space-growth-factor=1', '--no-parallel-scavenge'],
]

/** Call this after the code is loaded, because V8 rejects cached code that was compiled with other flags. */
export function keepHeapSmall(): void {
  for (const flag of FLAGS) setFlagsFromString(flag)
}

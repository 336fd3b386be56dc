/**
 * Replaces built-in Node.js functions with stubs. `vi.mock` would not affect modules that an earlier test file has loaded into this
 * process.
 */
import { syncBuiltinESMExports } from 'node:module'
import { afterAll } from 'vitest'

/** For the rest of this file. Call it at the top. @param builtin The module's default export. */
export function replaceBuiltin<T extends object>(builtin: T, replace: (real: T) => object): void {
  const real = Object.create(null, Object.getOwnPropertyDescriptors(builtin))
  const replaced = replace(real)
  Object.assign(builtin, replaced)
  syncBuiltinESMExports()
  afterAll(() => {
    for (const name of Object.keys(replaced)) Object.assign(builtin, { [name]: real[name] })
    syncBuiltinESMExports()
  })
}

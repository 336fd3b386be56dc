/** Stand-ins for functions of Node.js. `vi.mock` would not reach modules that an earlier file has loaded into this process. */
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { afterAll, onTestFinished } from 'vitest'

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

/** For files that need users, but do not test hashing. A real hash takes a tenth of a second. */
export function useCheapHashes(): { slowDown(): void } {
  let isSlow = false
  replaceBuiltin(crypto, ({ scrypt }) => ({
    scrypt: (password, salt, length, options, done) => {
      const cheap = () => scrypt(password, salt, length, { ...options, N: 16 }, done)
      if (isSlow) scrypt(password, salt, length, options, cheap)
      else cheap()
    },
  }))
  return {
    /** For the running test, which acts while a password is being checked. */
    slowDown() {
      isSlow = true
      onTestFinished(() => {
        isSlow = false
      })
    },
  }
}

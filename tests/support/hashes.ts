/**
 * A real password hash takes a tenth of a second. Tests and their child processes therefore use cheap hashes, unless a test file requests
 * real ones.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { INHERITED } from './child.ts'

const PRELOAD = join(import.meta.dirname, 'cheap-scrypt.cjs')
const scrypt: { mode: 'cheap' | 'slow' | 'real' } = createRequire(import.meta.url)(PRELOAD)

/** Each file begins with this. */
export function useCheapHashes(): void {
  scrypt.mode = 'cheap'
  INHERITED['NODE_OPTIONS'] = `--require ${JSON.stringify(PRELOAD)}`
}

/** Call it at the top of a file that tests the cost, or that logs in to data which a release wrote. */
export function useRealHashes(): void {
  scrypt.mode = 'real'
  delete INHERITED['NODE_OPTIONS']
}

/** For the running test, which acts while this process checks a password. The hashes stay the same. */
export function slowDownHashes(): void {
  scrypt.mode = 'slow'
  onTestFinished(useCheapHashes)
}

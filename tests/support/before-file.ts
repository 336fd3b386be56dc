/** Around each file of tests. */
import fc from 'fast-check'
import { afterAll, vi } from 'vitest'
import { SEED } from './search.ts'

// By itself fast-check takes its seed from the clock.
fc.configureGlobal({ seed: SEED })

// The next file may run in this process.
afterAll(() => {
  vi.restoreAllMocks().useRealTimers().unstubAllEnvs().unstubAllGlobals()
})

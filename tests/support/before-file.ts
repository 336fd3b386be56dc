/** Around each file of tests. */

import { globSync, readFileSync, rmSync } from 'node:fs'
import fc from 'fast-check'
import { afterAll, vi } from 'vitest'
import { correctDate } from '../../src/http/response/date.ts'
import { SEED } from './search.ts'

// By itself fast-check takes its seed from the clock.
fc.configureGlobal({ seed: SEED })

// The next file may run in this process.
afterAll(() => {
  vi.restoreAllMocks().useRealTimers().unstubAllEnvs().unstubAllGlobals()
  correctDate(0)
})

// A child that is killed while it writes its coverage leaves half a file, which would end the run.
afterAll(() => {
  const folder = process.env['NODE_V8_COVERAGE']
  for (const file of folder ? globSync(`${folder}/*.json`) : []) {
    try {
      JSON.parse(readFileSync(file, 'utf8'))
    } catch {
      rmSync(file)
    }
  }
})

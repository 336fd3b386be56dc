/** Setup and teardown for each test file. */

import { globSync, readFileSync, rmSync } from 'node:fs'
import * as fc from 'fast-check'
import { afterAll, vi } from 'vitest'
import { setClockOffset } from '../../src/http/response/date.ts'
import { takeCost } from './cost.ts'
import { useCheapHashes } from './hashes.ts'
import { finishFile } from './scratch.ts'
import { SEED } from './search.ts'

// By itself fast-check takes its seed from the clock.
fc.configureGlobal({ seed: SEED })
useCheapHashes()

// Hooks run in reverse order, so the file's own have ended their children by now.
// biome-ignore lint/correctness/noEmptyPattern: vitest reads the names of fixtures from this pattern
afterAll(({}, file) => {
  file.meta.cost = takeCost()
})

afterAll(finishFile)

// The next file may run in this process.
afterAll(() => {
  vi.restoreAllMocks().useRealTimers().unstubAllEnvs().unstubAllGlobals()
  setClockOffset(0)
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

/** Fuzzes our own parsers, each in a process with a 512 MiB heap. `FUZZ_SECONDS` sets the duration. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { test } from 'vitest'
import { NODE } from '../support/child.ts'
import { sized } from '../support/search.ts'

const SECONDS = process.env['FUZZ_SECONDS'] ?? sized('10', '600')

test.for(['env', 'java-properties', 'filter', 'fast-path'])(
  'fuzzing the %s parser finds no failure within a 512 MiB heap',
  async (parser, { signal }) => {
    const words = ['--max-old-space-size=512', join(import.meta.dirname, 'run.ts'), parser, SECONDS]
    console.log((await promisify(execFile)(NODE, words, { signal })).stdout)
  },
)

/**
 * Runs the scenarios in `scripts/`. `UPDATE_SCRIPTS=1` rewrites their expected output, so that the diff can be reviewed.
 */
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { runScript } from '../support/script.ts'
import { Cluster } from './cluster.ts'

const folder = fileURLToPath(new URL('scripts/', import.meta.url))

describe('each Raft scenario in scripts/ produces its expected output', () => {
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.txt'))) {
    test(file, async () => {
      const cluster = new Cluster()
      const { expected, actual } = await runScript(folder + file, (commands) => cluster.run(commands))
      expect(actual).toBe(expected)
    })
  }
})

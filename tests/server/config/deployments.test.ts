/**
 * Tests how command lines and environments from public deployments are parsed, without starting a server.
 * `tests/e2e/process/command-lines.test.ts` starts them.
 */
import { describe, expect, test } from 'vitest'
import { checkBootstrap } from '../../../src/server/config/bootstrap.ts'
import type { Config } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { environmentOf, wordsOf } from '../../support/deployment-texts.ts'
import { DEPLOYMENTS, type Deployment, type Launch } from '../../support/deployments.ts'

interface Understood {
  readonly config: Config | undefined
  readonly warnings: readonly string[]
  /** The sentence with which a first start would end. */
  readonly refusal: string | undefined
}

function understand({ words = '', environment = '' }: Launch, file: Deployment['file']): Understood {
  const argv = wordsOf(words)
  // `bin/musterd.ts` takes the program's name away.
  const isNamed = argv[0]?.startsWith('-') === false
  const loaded = loadConfig(isNamed ? argv.slice(1) : argv, environmentOf(environment), (path) => {
    if (file?.[0] !== path) throw new Error(`no file ${path}`)
    return file[1]
  })
  if ('exit' in loaded) {
    return { config: undefined, warnings: [], refusal: loaded.exit.stderr?.replace(/^musterd: /, '') }
  }
  try {
    if (loaded.config.discovery === '') checkBootstrap({ ...loaded.config })
  } catch (error) {
    if (loaded.config.proxy === 'off') return { ...loaded, refusal: (error as Error).message }
  }
  return { ...loaded, refusal: undefined }
}

describe('etcd options from public deployments', () => {
  test.each(DEPLOYMENTS)('give the expected result and warnings for $what', ({ machines, file, outcome, warnings }) => {
    for (const [machine, launch] of Object.entries(machines)) {
      const understood = understand(launch, file)
      if (outcome !== 'serves') {
        expect(understood.refusal).toMatch(outcome)
        continue
      }
      expect(understood.refusal, machine).toBeUndefined()
      expect(
        understood.warnings.map((said) => warnings.find((known) => said.startsWith(known)) ?? said).sort(),
      ).toEqual([...warnings].sort())
    }
  })
})

test('the fixture has at least 20 deployments, each with a distinct description', () => {
  expect(DEPLOYMENTS.length).toBeGreaterThanOrEqual(20)
  expect(new Set(DEPLOYMENTS.map(({ what }) => what)).size).toBe(DEPLOYMENTS.length)
})

/**
 * Writes the results of a run to `--outputFile` for `.ci/stages.sh`. The first line counts the tests that passed and those that did not,
 * and the rest says what failed. Vitest's JSON report omits the causes of errors, and a failed property has its assertion only there.
 */
import { writeFileSync } from 'node:fs'
import type { Reporter, SerializedError, TestModule, Vitest } from 'vitest/node'

const ERROR_CHARS_MAX = 700
const CAUSES_MAX = 3

export default class GateReporter implements Reporter {
  #outputFile = ''

  onInit({ config }: Vitest): void {
    this.#outputFile = String(config.outputFile)
  }

  onTestRunEnd(files: readonly TestModule[]): void {
    let passed = 0
    const failures: string[] = []
    const fail = (title: string, errors: readonly SerializedError[]) =>
      failures.push([`FAIL ${title}`, ...errors.map(describeError), ''].join('\n'))
    for (const file of files) {
      for (const suite of [file, ...file.children.allSuites()])
        if (suite.errors().length > 0) fail(`${file.relativeModuleId}: while loading, or in a hook`, suite.errors())
      for (const test of file.children.allTests()) {
        const { state, errors = [] } = test.result()
        if (state === 'passed') passed += 1
        else fail(`${file.relativeModuleId}: ${test.fullName} (${state})`, errors)
      }
    }
    writeFileSync(this.#outputFile, `${passed} ${failures.length}\n${failures.join('')}`)
  }
}

function describeError(error: SerializedError): string {
  const chain: string[] = []
  for (let next: SerializedError | undefined = error; next && chain.length <= CAUSES_MAX; next = next.cause)
    chain.push(String(next.stack || next.message || next).slice(0, ERROR_CHARS_MAX))
  return chain.join('\nCaused by ')
}

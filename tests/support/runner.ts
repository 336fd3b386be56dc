/** Fails a test whose child has died, whatever the test is waiting for. */
import { type RunnerTestCase, TestRunner } from 'vitest'
import { unlessChildDies } from './child.ts'

export default class Runner extends TestRunner {
  runTask(test: RunnerTestCase): Promise<void> {
    return unlessChildDies(TestRunner.getTestFn(test))
  }
}

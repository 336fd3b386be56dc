/** Tests the summary that `muster import` prints after a failed run, and that a key name cannot forge a line of output. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { ProgressDisplay } from '../../bin/muster/cli/progress.ts'
import { describePartialImport } from '../../bin/muster/transfer/import.ts'
import { newCounts } from '../../src/agents/transfer/progress.ts'

test.each([
  [{}, /^Nothing was written\.$/],
  [{ read: 5, equal: 5, compared: 5 }, /^Nothing was written\.$/],
  [{ advanced: 1 }, /^No key was written, but the target's index was taken further\. Run .* again/],
  [{ advanced: 1, written: 1 }, /^What was copied stays\. Run .* again/],
  [{ events: 1 }, /^What was copied stays\./],
])('reports what a failed import left in the target, given the counts %j', (counts, said) => {
  expect(describePartialImport({ ...newCounts(), ...counts })).toMatch(said)
})

test('escapes control characters in key names so that they cannot forge a line of output', () => {
  const said: string[] = []
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((text) => said.push(String(text)) > 0)
  onTestFinished(() => write.mockRestore())
  const display = new ProgressDisplay(newCounts(), false)
  display.printResult({}, ['  missing: /a\nequal', '  missing: /b\x1b[2K\u2028equal'])
  display.end()
  expect(said).toEqual(['  missing: /a\\nequal\n', '  missing: /b\\u001b[2K\\u2028equal\n'])
})

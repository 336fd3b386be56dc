/** Tests that commands that write a log report a fatal error with its error code, in the configured log format. */
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { startChild } from '../support/scratch.ts'

test.each([
  ['register', '--file', '/nowhere/services.json'],
  ['registrator', '--file', '/nowhere/services.json'],
  ['ambassador', 'web=nowhere'],
])('muster %s reports a fatal error and its code on one line, as text or JSON', async (...words) => {
  const plain = startChild(NODE, [MUSTER, ...words])
  const json = startChild(NODE, [MUSTER, ...words, '--log-format', 'json']).mayFail()
  expect([(await plain.exited).code, (await json.exited).code]).toEqual([1, 1])
  const [, message, code] = /^muster: (.*) \((MUSTER_[A-Z_]+)\)\n$/.exec(plain.stderr) ?? []
  expect(message, plain.stderr).toBeDefined()
  expect(json.stderr).toMatch(/^[^\n]+\n$/)
  expect(JSON.parse(json.stderr)).toMatchObject({ level: 60, msg: message, code })
})

/** Tests when the leader proposes an expire command. */
import { expect, test } from 'vitest'
import { Expirer } from '../../../src/replica/leader/expirer.ts'

test("no expire command is proposed before a key's deadline", () => {
  const expirer = new Expirer()
  expect(expirer.dueCommand(undefined, 1000, 3)).toBeUndefined()
  expect(expirer.dueCommand(1001, 1000.9, 3)).toBeUndefined()
  expect(expirer.dueCommand(1001, 1001, 3)).toEqual({ kind: 'expire', term: 3 })
})

test('the next expire command is proposed only after the previous one is applied', () => {
  const expirer = new Expirer()
  expirer.markProposed(7, 3)
  expect(expirer.dueCommand(1, 1000, 3)).toBeUndefined()
  expirer.onApplied(6)
  expect(expirer.dueCommand(1, 1000, 3)).toBeUndefined()
  expirer.onApplied(7)
  expect(expirer.dueCommand(1, 1000, 3)).toEqual({ kind: 'expire', term: 3 })
})

test('a pending expire command from an earlier term does not block a new one', () => {
  const expirer = new Expirer()
  expirer.markProposed(7, 3)
  expect(expirer.dueCommand(1, 1000, 4)).toEqual({ kind: 'expire', term: 4 })
})

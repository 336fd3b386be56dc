/** Tests when a leader tells its followers of a commit: at once, except during a run of writes. */
import { expect, test } from 'vitest'
import { electLeader } from '../leader-rig.ts'

/** Returns for each write whether both followers were told of its commit at once. */
function writeAfterPauses(pausesMs: readonly number[]): boolean[] {
  const { replica, followers, sent, pass, propose, acknowledge } = electLeader()
  return pausesMs.map((pauseMs) => {
    pass(pauseMs)
    propose()
    pass(1)
    sent.length = 0
    followers.forEach(acknowledge)
    return sent.filter((one) => one.kind === 'append' && one.commitIndex === replica.commitIndex).length === 2
  })
}

test('followers hear of each commit at once when writes come with pauses', () => {
  expect(writeAfterPauses(Array(40).fill(3))).toEqual(Array(40).fill(true))
})

test('the news waits for the next entries during a run of writes, and no longer after the first pause', () => {
  const told = writeAfterPauses([3, ...Array(20).fill(1), 3])
  expect(told).toEqual([...Array(16).fill(true), ...Array(5).fill(false), true])
})

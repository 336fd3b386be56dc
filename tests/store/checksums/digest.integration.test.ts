/** Tests digests taken at a given applied index, and locating the first difference between two trees. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { ChecksumSamples } from '../../../src/store/checksums/checksum-samples.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { SavedStore } from '../../support/saved-store.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

function finish(steps: Generator<void, string, void>): string {
  for (;;) {
    const next = steps.next()
    if (next.done === true) return next.value
  }
}

function treeOf(keys: readonly string[], makeValue: (key: string) => string = () => 'x'): StoreRig {
  const rig = new StoreRig()
  for (const key of keys) rig.do(command.set(key, makeValue(key)))
  return rig
}

function keysOf(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `/k${String(at).padStart(6, '0')}`)
}

describe('the waitForIndex callback', () => {
  test('runs after the entry at that index is applied and before the next one', () => {
    const rig = treeOf(['/a'])
    const seen: unknown[] = []
    rig.store.waitForIndex(3, (isExact) => seen.push(isExact, rig.store.appliedIndex, rig.store.digest()))
    rig.do(command.set('/b'))
    expect(seen).toEqual([])
    rig.do(command.set('/c'))
    const then = rig.store.digest()
    rig.do(command.set('/d'))
    expect(seen).toEqual([true, 3, then])
  })

  test('runs immediately for the current index (exact) or a past index (not exact)', () => {
    const rig = treeOf(['/a', '/b'])
    const seen: boolean[] = []
    rig.store.waitForIndex(2, (isExact) => seen.push(isExact))
    rig.store.waitForIndex(1, (isExact) => seen.push(isExact))
    expect(seen).toEqual([true, false])
  })

  test('can be cancelled, and is replaced by a later registration', () => {
    const rig = treeOf(['/a'])
    const seen: string[] = []
    rig.store.waitForIndex(2, (isExact) => seen.push(`first ${isExact}`))
    const forget = rig.store.waitForIndex(3, (isExact) => seen.push(`second ${isExact}`))
    forget()
    rig.do(command.set('/b'))
    rig.do(command.set('/c'))
    expect(seen).toEqual(['first false'])
  })

  test.each([
    [2, true],
    [1, false],
  ])('runs when a snapshot at index 2 is installed: for index %i, exact is %s', (index, isMet) => {
    const follower = new StateMachine()
    const seen: boolean[] = []
    follower.waitForIndex(index, (isExact) => seen.push(isExact))
    const source = new StateMachine()
    const rig = new StoreRig(undefined, source)
    rig.do(command.set('/a'))
    rig.do(command.set('/b'))
    follower.install(source)
    expect(seen).toEqual([isMet])
  })
})

test('a large directory has the same digest regardless of insertion order', async () => {
  const keys = keysOf(7000).map((key, at) => (at % 2 === 0 ? key : `/z${7000 - at}`))
  const { store } = treeOf(keys)
  const disk = new SavedStore()
  await disk.save(store)
  // From the disk they come in the order of their names.
  const stateMachine = await disk.restore()
  expect(stateMachine.digest()).toBe(store.digest())
})

describe('the divergent key range of two trees', () => {
  test('is the exact key in a small tree, and a few keys in a large one', () => {
    const keys = keysOf(5000)
    const landmarks = (rig: StoreRig): ChecksumSamples => {
      const made = new ChecksumSamples()
      expect(finish(rig.store.digestSteps(made))).toBe(rig.store.digest())
      return made
    }
    const few = keys.slice(0, 20)
    const odd = treeOf(few, (key) => (key === few[7] ? 'y' : 'x'))
    expect(landmarks(treeOf(few)).findDivergence(landmarks(odd))).toEqual({ after: few[6], upTo: few[7] })
    expect(landmarks(treeOf(few.slice(0, 9))).findDivergence(landmarks(treeOf(few)))).toEqual({
      after: few[8],
      upTo: undefined,
    })

    const all = landmarks(treeOf(keys))
    expect([all.spacing, all.sums.length]).toEqual([8, 625])
    const parting = all.findDivergence(landmarks(treeOf(keys, (key) => (key === keys[4003] ? 'y' : 'x'))))
    expect(parting).toEqual({ after: keys[3999], upTo: keys[4007] })
  })

  test('contains the first difference for trees of any two sizes', async () => {
    const keys = keysOf(2100)
    await fc.assert(
      fc.property(fc.nat({ max: 2099 }), fc.nat({ max: 2099 }), fc.nat({ max: 2099 }), (one, other, odd) => {
        const sumsOf = (count: number, oddAt: number): ChecksumSamples => {
          const made = new ChecksumSamples()
          for (let at = 0; at < count; at += 1) made.add(at === oddAt ? 'odd' : String(at), at + 1, keys[at] as string)
          return made
        }
        const { after = '', upTo = '~' } = sumsOf(one, -1).findDivergence(sumsOf(other, odd))
        const first = Math.min(one, other, odd)
        expect(after < (keys[first] as string)).toBe(true)
        if (first < one) expect(upTo >= (keys[first] as string)).toBe(true)
      }),
    )
  })
})

test('long values are hashed in small steps, with the same digest and checksum samples as in 1.3.0', () => {
  const { store } = treeOf(keysOf(1500), (key) => (key.endsWith('0') ? 'x'.repeat(100_000) : key))
  const landmarks = new ChecksumSamples()
  const steps = store.digestSteps(landmarks)
  let count = 0
  let next = steps.next()
  for (; next.done !== true; next = steps.next()) count += 1
  expect([next.value, landmarks.spacing, landmarks.sums.length, landmarks.sums.at(-1)]).toMatchInlineSnapshot(`
    [
      "ead3d61510bd2e47a68ab111ebb86bdf851809fca6adc880eb569011543ba622",
      2,
      750,
      1032326297,
    ]
  `)
  expect(count).toBeGreaterThanOrEqual(150 / 3)
})

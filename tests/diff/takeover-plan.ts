/**
 * Generates from a seed the operations that run against etcd before muster takes over.
 *
 * Owns: the kinds of steps and their weights. Leaves to others: executing the steps (`takeover-life.ts`).
 */
import * as fc from 'fast-check'

const oneOf = fc.constantFrom
/** Mostly few keys in fixed directories, so that requests meet keys that exist. */
const path = fc.oneof(
  { weight: 4, arbitrary: oneOf('a/a', 'a/b', 'b/c/é', 'a/_hidden') },
  fc.array(oneOf('a', 'b', 'c', '_hidden', 'é'), { minLength: 1, maxLength: 3 }).map((names) => names.join('/')),
)
const value = oneOf('', 'x', 'y', 'ü"\n<', 'long '.repeat(300))
const ttl = fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, oneOf('', '3600', '86400'))
/** `current` stands for the index that the key has at that moment, so that comparisons succeed too. */
const condition = oneOf(
  ...['', '', '', 'prevExist=true', 'prevExist=false', 'prevIndex=current', 'prevIndex=current', 'prevIndex=5'],
  ...['prevValue=x', 'prevExist=true&prevValue=y', 'prevExist=true&prevIndex=current'],
)
const step = <Kind extends string, Fields>(kind: Kind, fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> }) =>
  fc.record<Fields>(fields).map((drawn) => ({ kind, ...drawn }))

/** Few, so that they collide. `own` is the URL of the first member. */
const peer = oneOf('own', 'one', 'two', 'three')
const target = oneOf('other', 'other', 'other', 'removed', 'unknown')

const KINDS = [
  [15, step('put', { path, value, ttl, condition: oneOf(''), shape: oneOf('') })],
  [25, step('put', { path, value, ttl, condition, shape: oneOf('', '', '', '', 'dir=true', 'refresh=true') })],
  [8, step('delete', { path, condition: oneOf('', 'dir=true', 'recursive=true', 'prevIndex=current', 'prevValue=x') })],
  [8, step('enqueue', { value, ttl })],
  [4, step('dequeue', {})],
  [0.3, step('expire', { path })],
  [4, step('addLearner', { peer })],
  [2, step('addRefused', {})],
  [2, step('update', { target, peer })],
  [3, step('remove', { target })],
  [1, step('promoteRefused', { target })],
  [0.5, step('join', { isPromoted: fc.boolean() })],
  [0.3, step('loseMajority', {})],
  [1.5, step('user', { name: oneOf('ann', 'bob'), change: oneOf('create', 'create', 'grant', 'revoke', 'delete') })],
  [2, step('role', { name: oneOf('reader', 'writer'), change: oneOf('create', 'create', 'grant', 'delete') })],
  [0.6, step('auth', { isEnabled: oneOf(true, true, false) })],
  [1.5, step('api3', { what: oneOf('alarms', 'lease', 'deleteNothing', 'putAndDelete') })],
  [1, step('restart', { how: oneOf('stop', 'kill', 'killWhileWriting') })],
] as const

type Drawn<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Value> ? Value : never
export type TakeoverStep = Drawn<(typeof KINDS)[number][1]>

const anyStep = fc.oneof(
  ...KINDS.map(([share, arbitrary]) => ({ weight: share * 10, arbitrary: arbitrary as fc.Arbitrary<TakeoverStep> })),
)

const anyPlan = fc.record({
  snapshotCount: oneOf(5, 20, 50, 100_000),
  hasWalDir: oneOf(false, false, true),
  steps: fc.array(anyStep, { minLength: 10, maxLength: 100, size: 'max' }),
  end: oneOf('stop', 'kill', 'kill', 'killWhileWriting'),
})

export type TakeoverPlan = Drawn<typeof anyPlan>

export async function planOf(seed: number): Promise<TakeoverPlan> {
  const [plan] = await fc.sample(fc.noBias(anyPlan), { seed, numRuns: 1 })
  return plan as TakeoverPlan
}

/**
 * Runs one seed with machines that start with empty disks, clients and an operator, and then checks the result.
 *
 * After a careful operator, every member must serve again with all acknowledged writes. After a reckless operator, no disk may have lost
 * the data that it held.
 */
import { NothingLost } from '../checkers/nothing-lost.ts'
import { WRITTEN } from '../checkers/surviving-copy.ts'
import { asFailure, report, SimFailure } from '../failure.ts'
import { ELECTION_MS } from '../settings.ts'
import { Machine } from './machine.ts'
import { MISTAKES } from './mistakes.ts'
import { LifeOperator, MEND_ROUNDS_MAX } from './operator.ts'
import { Site } from './site.ts'

const CAREFUL_SHARE = 0.7
const CLIENT_MS = 40
/** Rounds of an election timeout each in which a second founding could do harm. */
const RECKLESS_ROUNDS = 6

/** What a run did, to see that runs do something. */
export type LifeCounts = LifeOperator['counts'] & { readonly acknowledged: number; readonly foundedTwice: number }

/** Throws an Error whose message begins with the line that replays it. */
export async function runLifecycle(seed: number): Promise<LifeCounts> {
  const site = new Site(seed)
  process.on('unhandledRejection', site.fail)
  try {
    return await live(site)
  } catch (error) {
    const failure = asFailure(error)
    const replay = `SIM_SEED=${seed} npx vitest run tests/sim/lifecycle`
    throw new Error(report(replay, failure, site.timeline.nowMs, site.trace), { cause: failure })
  } finally {
    for (const machine of site.machines) machine.stop()
    process.off('unhandledRejection', site.fail)
  }
}

async function live(site: Site): Promise<LifeCounts> {
  const { random, machines } = site
  const size = random.pick([3, 3, 3, 5])
  for (let place = 1; place <= size; place++) machines.push(new Machine(site, `m${place}`))
  const isCareful = random.chance(CAREFUL_SHARE)
  site.note(`the operator is ${isCareful ? 'careful' : 'reckless'}`)
  const ledger = new NothingLost(isCareful)
  const operator = new LifeOperator(site, isCareful, ledger)
  let writes = 0
  const serve = (): void => {
    operator.look()
    ask(random.pick(machines), ledger, `${WRITTEN}/${++writes}`, site)
    site.timeline.in(random.wait(CLIENT_MS), serve)
  }
  serve()

  await operator.startSome(machines, 0.9)
  for (let deeds = random.whole(3, 9); deeds > 0; deeds--) {
    await site.run(random.pick([0.2, 2, 4]) * ELECTION_MS * random.float())
    await operator.act()
  }
  site.note('operator: mends')
  site.cutOff.clear()
  for (let round = 0; !isCareful && round < RECKLESS_ROUNDS; round++) {
    await operator.mend()
    await site.run(ELECTION_MS)
  }
  const mend = async (): Promise<void> => {
    await operator.mendUntilSettled()
    await readAll(site, operator.wanted, ledger)
  }
  if (isCareful) await mend()
  const mistake =
    isCareful && operator.wanted.length === size && random.chance(0.6) ? random.pick(Object.keys(MISTAKES)) : undefined
  if (mistake !== undefined) {
    site.note(`operator: ${mistake}`)
    await MISTAKES[mistake]({ site, operator, ledger })
    await mend()
  }
  const mistakes = Object.fromEntries(Object.keys(MISTAKES).map((name) => [name, Number(name === mistake)]))
  const foundings = new Set(machines.flatMap(({ running }) => running?.founding ?? []))
  for (const machine of machines) machine.stop()
  for (const machine of machines) {
    const state = await (await machine.disk.offline()).load()
    if (state !== undefined) machine.copy.found(machine.name, state.store)
  }
  return { ...operator.counts, ...mistakes, acknowledged: ledger.count, foundedTwice: foundings.size > 1 ? 1 : 0 }
}

/** A client writes a key of its own, and reads all. */
function ask(machine: Machine, ledger: NothingLost, path: string, site: Site): void {
  const { running } = machine
  if (running?.isServing !== true) return
  const { replica, founding } = running
  replica.write({ kind: 'set', path, value: 'v', dir: false, ttl: undefined, refresh: false }, (answer) => {
    if (answer.ok) ledger.acknowledged(founding, path)
  })
  read(machine, ledger, site, () => {})
}

function read({ name, running }: Machine, ledger: NothingLost, site: Site, done: () => void): void {
  if (running === undefined) return
  const check = ledger.reading(name, running.founding)
  running.replica.quorumRead((refused) => {
    if (refused !== undefined) return
    try {
      check(running.replica.store)
      done()
    } catch (error) {
      site.fail(error)
    }
  })
}

async function readAll(site: Site, machines: readonly Machine[], ledger: NothingLost): Promise<void> {
  const left = new Set(machines)
  for (let round = 0; left.size > 0; round++) {
    if (round === MEND_ROUNDS_MAX) throw new SimFailure('no progress', 'a member of a mended cluster answers no read')
    for (const machine of left) read(machine, ledger, site, () => left.delete(machine))
    await site.until(() => left.size === 0, ELECTION_MS)
  }
}

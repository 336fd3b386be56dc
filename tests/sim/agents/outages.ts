/**
 * A simulated day of outages. Small services run on machines in three zones. Each machine runs `muster register`, and each service has a
 * reader.
 */
import { Day } from './day.ts'
import { ListingRules, TTL_MS } from './listing-rules.ts'
import { elapse } from './scheduler.ts'

const ZONES = 3

class Machine {
  agent
  instances = []
  #cuts = 0

  constructor(day, number: number, services: string[]) {
    Object.assign(this, { day, number, services, zone: number % ZONES })
    this.start(true)
  }

  start(hasNewIds: boolean): void {
    if (this.agent?.isAlive) return
    const { day } = this
    if (hasNewIds)
      this.instances = this.services.map((name) => ({
        name,
        id: `i${++day.serial}`,
        host: `10.0.0.${this.number}`,
        port: 80,
      }))
    this.agent = day.launch(['register', '--file', '/services.json'], { isCutOff: this.#cuts > 0 })
    this.agent.files.set('/services.json', JSON.stringify({ services: this.instances }))
  }

  async replace(downMs: number, hasNewIds: boolean): Promise<void> {
    this.agent.say('is killed\n')
    this.agent.kill()
    await elapse(downMs)
    this.start(hasNewIds)
  }

  async cutOff(ms: number): Promise<void> {
    this.agent.isCutOff = ++this.#cuts > 0
    await elapse(ms)
    this.agent.isCutOff = --this.#cuts > 0
  }
}

/** Each gets the day, the machines of one zone, and how long it lasts. */
const FAULTS = {
  'lost zone': (day, zone, ms) => Promise.all(zone.map((one) => one.replace(ms, day.random.chance(0.5)))),
  'deploy by SIGKILL': (day, _, ms) =>
    Promise.all(day.machines.map((one) => one.replace(day.random.between(0, ms / 2), true))),
  'partition of a zone': (_, zone, ms) => Promise.all(zone.map((one) => one.cutOff(ms))),
  'partition of all agents': (day, _, ms) => Promise.all(day.machines.map((one) => one.cutOff(ms))),
  async 'slow member'(day, _, ms) {
    day.slowMs = day.random.between(1_000, 12_000)
    await elapse(ms)
    day.slowMs = 0
  },
  async 'lost answers'(day, _, ms) {
    day.lossRate = day.random.between(0.1, 0.7)
    await elapse(ms)
    day.lossRate = 0
  },
}

export class Outages extends Day {
  machines: Machine[] = []
  readonly rules = new ListingRules(this)

  async run(): Promise<void> {
    const { random, rules } = this
    const names = ['web', 'db', 'mail'].slice(0, random.whole(1, 3))
    this.machines = Array.from({ length: random.whole(2, 5) }, (_, at) => {
      return new Machine(
        this,
        at + 1,
        names.filter((name) => name === 'web' || random.chance(0.4)),
      )
    })
    for (const name of names)
      this.launch(['discover', name, '--follow', '-o', 'json'], { say: (text) => rules.shown(name, text) })
    setInterval(() => {
      rules.tick()
      this.store.lead()
    }, 500)
    await elapse(random.between(2_000, 20_000))
    rules.isOnlyCutOff = random.chance(0.2)
    const kinds = rules.isOnlyCutOff
      ? ['partition of all agents']
      : Array.from({ length: random.whole(1, 4) }, () => random.pick(Object.keys(FAULTS)))
    await Promise.all(kinds.map((kind, at) => this.#inflict(kind, at * random.between(0, 40_000))))
    this.note('== the faults are over')
    await elapse(TTL_MS)
    rules.isCalm = true
    await elapse(TTL_MS)
  }

  async #inflict(kind: string, afterMs: number): Promise<void> {
    await elapse(afterMs)
    const [zone, ms] = [this.random.below(ZONES), this.random.between(5_000, 100_000)]
    this.note(`== ${kind} (zone ${zone}) for ${Math.round(ms / 1000)} s`)
    await FAULTS[kind](
      this,
      this.machines.filter((one) => one.zone === zone),
      ms,
    )
  }
}

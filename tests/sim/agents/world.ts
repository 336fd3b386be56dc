/** A simulated day of rollouts: a store, one or two services, a period with many incidents, and a quiet period afterwards. */
import { Day } from './day.ts'
import { Host, KEYS } from './host.ts'
import { INCIDENTS, RELEASES } from './incidents.ts'
import { isBad, keyOf, valuesIn } from './program.ts'
import { Rules } from './rules.ts'
import { elapse, later, now } from './scheduler.ts'

/** How long a group may take to recover. Copies that are killed every few seconds need most of it. */
const CALM_MS_MAX = 900_000

export class World extends Day {
  readonly hosts: Host[] = []
  /** Passwords that the database no longer takes. */
  readonly revoked = new Set<string>()
  readonly rules = new Rules(this)
  services = []
  isDatabaseDown = false

  get copies(): Host[] {
    return this.hosts.filter(({ isRetired, isOnlyVoter: isAlone }) => !isRetired && !isAlone)
  }

  newValue(key: string, effect = 'works'): string {
    return `${key}@${++this.serial}-${effect}`
  }

  stored(paths = ['/app']): string[] {
    return paths.flatMap((path) => this.store.files(path)).flatMap(({ value }) => valuesIn(value))
  }

  addHost(service, isAlone = false): void {
    this.hosts.push(new Host(this, service, `${service.name}-${isAlone ? 'alone' : this.hosts.length}`, isAlone))
  }

  async run(): Promise<void> {
    await this.#morning()
    await this.#day()
    await this.#evening()
  }

  async #morning(): Promise<void> {
    const { random } = this
    this.store.onEvents = (events, author) => this.rules.written(events, author)
    for (const key of KEYS) if (key !== '/app/db/pool') this.store.put(key, this.newValue(key))
    this.store.put('/services/api/1', '10.0.0.9:80')
    this.services = (random.chance(0.25) ? ['web', 'jobs'] : ['web']).map((name) => {
      const hasCheck = random.chance(0.6)
      const command = random.pick(['run', 'run', 'env', 'render'])
      const failsFast = !hasCheck || random.chance(0.3)
      return {
        name,
        command,
        hasCheck,
        failsFast,
        // Only a check can show that a program is still starting. The slowest need more than `--start-timeout`.
        slownessMs: hasCheck && random.chance(0.3) ? random.between(1_000, 8_000) : 0,
        reloads: command === 'run' && random.chance(0.25),
        hasCache: random.chance(0.5),
        minHealthy: random.pick([0.5, 0.5, 0.75, 1]),
        paths: random.pick(RELEASES),
        share: random.pick([25, 25, 50, 100]),
      }
    })
    for (const service of this.services)
      for (let left = random.whole(1, 5 - this.services.length); left > 0; left -= 1) this.addHost(service)
    this.addHost(this.services[0], true)
    setInterval(() => {
      this.store.lead()
      this.rules.tick()
    }, 500)
    await elapse(6_000)
  }

  /** A seed has only some kinds of incidents, so that those meet often. */
  async #day(): Promise<void> {
    const { random } = this
    const kinds = [
      'pipeline',
      'pipeline',
      'plain write',
      ...Array.from({ length: 4 }, () => random.pick(Object.keys(INCIDENTS))),
    ]
    const open = []
    for (let left = random.whole(4, 10); left > 0; left -= 1) {
      const kind = random.pick(kinds)
      const service = random.pick(this.services)
      const host = random.pick(this.copies.filter((one) => one.service === service))
      this.note(`== ${kind} (${host.name})`)
      open.push(INCIDENTS[kind](this, host))
      const pauseMs = random.wait(9_000)
      later(random.float() * pauseMs, () => this.rules.askStatus())
      await elapse(pauseMs)
    }
    await Promise.all(open)
  }

  /** The operator replaces every bad value, and retries only what a fault may have stopped. */
  async #evening(): Promise<void> {
    const { rules } = this
    this.note('== the faults are over')
    for (const value of this.stored())
      if (isBad(value) || this.revoked.has(value)) this.store.put(keyOf(value), this.newValue(keyOf(value)))
    for (const endMs = now() + CALM_MS_MAX; now() < endMs; await elapse(2_000)) {
      if ((await this.until(() => rules.laggard() === undefined, 20_000)) && (await rules.askStatus())) return
      for (const service of this.services)
        if (rules.mayNeedRetry(service)) await this.muster(`rollout retry ${service.name}`)
    }
    rules.broken(3, rules.laggard() ?? 'all copies have the change, but the status never says done')
  }
}

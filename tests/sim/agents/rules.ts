/** Checks the rules of docs/rollouts.md against the configuration that the programs run and the output of the commands. */
import { Availability } from './availability.ts'
import { follows, LINGER_MS, NEWS_MS } from './host.ts'
import { Ledger } from './ledger.ts'
import { isBad, isSame, keyOf, PASSWORD, SETTLE_MS, valuesIn } from './program.ts'
import { now } from './scheduler.ts'

/** Until the reports of copies that are gone have expired, and those of the others are back. */
const AFTERMATH_MS = 30_000
/** How long a group may be down while a copy without a group works. */
const OUTAGE_MS_MAX = 90_000
const NEVER = Number.NEGATIVE_INFINITY
const STORED = { leftMs: undefined, isUndone: false }

export class Rules {
  readonly violations = new Map<number, string>()
  /** How often each rule had something to judge. */
  readonly judged = [0, 0, 0, 0, 0, 0, 0]
  readonly #world
  readonly #availability: Availability
  #ledgers = { web: new Ledger(), jobs: new Ledger() }
  /** Of each value: who wrote it and when, when it last left the store, and whether a restore has undone the write. */
  readonly #writes = new Map<string, { author: string; atMs: number; leftMs?: number; isUndone?: boolean }>()
  /** The values with which each host has started a program. */
  readonly #had = new Map<object, Set<string>>()
  /** When each thing was last seen. */
  readonly #lastMs = new Map([['as good as alone', 0]])
  readonly #excused = new Set<string>()
  #changedMs = 0

  constructor(world) {
    this.#world = world
    this.#availability = new Availability(world)
  }

  broken(rule: number, text: string): void {
    if (this.violations.has(rule)) return
    this.violations.set(rule, text)
    this.#world.note(`!! RULE ${rule}: ${text}`)
  }

  written(events, author: string): void {
    for (const { node, prevNode } of events.filter((event) => event?.node !== undefined)) {
      if (node.key.startsWith('/app/') && !node.key.includes('/_')) this.#noteChange(node, prevNode, author)
      else if (/^\/_rollouts\/.*\/state$/.test(node.key)) this.#noteState(node.key, node.value, author)
      else if (node.key.includes('/turns/') && node.value) this.#ledgers[node.key.split('/')[2]].noteTurn(node)
    }
  }

  restored(backupMs: number): void {
    for (const write of this.#writes.values()) write.isUndone ||= write.atMs > backupMs
    this.#ledgers = { web: new Ledger(), jobs: new Ledger() }
    this.#availability.restored()
    for (const what of ['restore', 'network']) this.#see(what)
    for (const { name } of this.#world.services) this.#excused.add(name)
    for (const value of this.#world.stored()) Object.assign(this.#writes.get(value), STORED)
    for (const { key: path, value } of this.#world.store.files('/_rollouts')) {
      if (path.endsWith('/state')) this.#noteState(path, value, 'backup')
      // The backup has the start of a trial, and not its end.
      if (path.includes('/turns/')) this.#see(`doubt in ${JSON.parse(value).name}`)
    }
  }

  /** A fault hits a copy. If a change is on trial there, nobody can tell that it is not to blame. */
  disturbed(host, kind = 'fault'): void {
    this.#see(`${kind} in ${host.service.name}`)
    host.disturbedMs = now()
    const ledger = this.#ledgerOf(host)
    if (
      ledger.hasUnconfirmed ||
      ledger.isTrying(host.agent.name, this.#world.store.files(`/_rollouts/${host.service.name}`))
    )
      for (const { name } of [host.service, host.agent]) this.#see(`doubt in ${name}`)
  }

  /** The copies that may blame an outage of the database on a change, because too few on the old version can show that they have it too. */
  outage() {
    return this.#world.copies.filter((host) => {
      const { lanes } = this.#ledgerOf(host)
      const good = [...lanes.values()].find(({ state }) => `${state.paths}` === `${host.paths}`)?.good ?? []
      const witnesses = this.#releaseOf(host).filter(
        (one) => one !== host && one.isReporting && one.isHealthy && isSame(one.program.values, good),
      )
      return witnesses.length < 2
    })
  }

  /** An agent signals its program, to restart it. */
  restarting(host): void {
    if (host.isOnlyVoter) return
    const problem = this.#availability.restarting(host)
    if (!this.#isRecent(`${host.service.name} is forced`, LINGER_MS + NEWS_MS)) this.#judge(0, problem)
  }

  /** A death is noticed before the next turn, and not by a copy that is draining for its own. */
  exploded(host): void {
    if (host.isOnlyVoter) return
    this.disturbed(host)
    const { values } = host.program
    for (const value of values) this.#see(`${value} failed`)
    if (
      !host.agent.isStopping &&
      !this.#isRecent('network') &&
      values.every((value) => this.#world.stored().includes(value))
    )
      for (const lane of this.#ledgerOf(host).lanes.values())
        if (isSame(lane.target, values)) this.#ledgerOf(host).refuse(lane, now() + LINGER_MS)
  }

  starting(host, { values }): void {
    const had = this.#had.get(host) ?? new Set()
    this.#had.set(host, new Set([...had, ...values]))
    if (host.isOnlyVoter) return
    const ledger = this.#ledgerOf(host)
    for (const value of values) {
      const tried = `${value} tried in ${host.service.name}`
      // Where nothing runs, a copy starts a version before a lead has had the time to begin its round.
      if (!this.#lastMs.has(tried)) this.#lastMs.set(tried, now() + (ledger.isTarget(value) ? 0 : NEWS_MS))
    }
    // A fault is noticed only after some failed checks.
    if (now() - host.disturbedMs < 8_000) this.#see(`doubt in ${host.service.name}`)
    const isDown = this.#isDown(host)
    // When no copy works, rule 6 comes first.
    const isDeadly = [...ledger.lanes.values()].some(({ good }) => good.some((value) => value.endsWith('explodes')))
    // The restored report of a starting copy looks like that of a copy that was killed while starting.
    const seemsDeadly = isDown && this.#isRecent('restore')
    if (host.program === undefined ? isDeadly || seemsDeadly : isDown) ledger.lift()
    if (ledger.refusals.length > 0 && !host.agent.isCutOff && !this.#isRecent('loss')) {
      const refused = values.find((value) => !had.has(value) && ledger.isRefused(value, now() - NEWS_MS))
      this.#judge(1, refused && `${host.name} got ${refused}, which was refused`)
    }
    if (host.program === undefined && !host.agent.hasUsedCache && !this.#isRecent('restore')) {
      const stale = values.find((value) => this.#isOutdated(value, ledger, host))
      this.#judge(2, stale && `${host.name} started with ${stale}, though the group had confirmed a later value`)
    }
  }

  /** A copy without a group survives a file that kills its program, if that had worked before. */
  ended(host): void {
    const { agent, program } = host
    if (host.isOnlyVoter || agent.isStopping || host.service.command !== 'render' || agent.workedWith === undefined)
      return
    const hasOtherReason =
      host.isSick ||
      this.#world.isDatabaseDown ||
      this.#isRecent(`fault in ${host.service.name}`) ||
      [...agent.workedWith, ...program.values].some((value) => this.#isHarmful(value))
    this.#judge(6, !hasOtherReason && `${host.name} ended instead of going back to its last good file`)
  }

  tick(): void {
    const { copies, hosts, store, lossRate } = this.#world
    this.#availability.tick()
    for (const [group, { lanes }] of Object.entries(this.#ledgers))
      if ([...lanes.values()].some(({ state }) => state.isAccepted)) this.#see(`${group} is forced`)
    if (store.isFull || lossRate > 0 || hosts.some(({ agent }) => agent.isCutOff)) this.#see('network')
    if (lossRate > 0) this.#see('loss')
    for (const host of copies) {
      const { agent, program, service } = host
      if (agent.isCutOff) this.#see(`${agent.name} is cut off`)
      if (agent.isCutOff && this.#ledgerOf(host).hasUnconfirmed) this.#see(`doubt in ${agent.name}`)
      if (host.isHealthy) this.#see(`${service.name} serves`)
      if (host.isHealthy && !program.isStopping && now() > program.startedMs + SETTLE_MS)
        agent.workedWith = program.values
      // A copy without a group would have ended here, and forgotten its last good file.
      if ((host.isSick || this.#world.isDatabaseDown) && service.failsFast) agent.workedWith = undefined
      if (service.command === 'render' && (host.hasTypo || store.files('/services/api').length === 0))
        this.#see('broken file')
      this.#noteIfDown(host)
    }
    const alone = hosts.find(({ isOnlyVoter: isAlone }) => isAlone)
    const peers = copies.filter(({ service, isSick }) => service === alone.service && !isSick)
    const isFair = peers.length > 0 && !['network', 'broken file'].some((what) => this.#isRecent(what, NEWS_MS))
    const isWorse =
      isFair &&
      alone.isHealthy &&
      isSame(alone.program.values, this.#world.stored(alone.paths)) &&
      !peers.some(({ isHealthy }) => isHealthy)
    if (isWorse)
      this.#judge(
        6,
        !this.#isRecent('as good as alone', OUTAGE_MS_MAX) && 'the group stays down, and a copy without one works',
      )
    else this.#see('as good as alone')
  }

  /** Why the store has not reached everybody yet. */
  laggard(): string | undefined {
    const { copies, store } = this.#world
    const isListed = ({ service, name }): boolean =>
      service.command !== 'run' || !service.hasCheck || store.files(`/services/${service.name}/${name}`).length > 0
    const late = copies.find((host) => !host.isHealthy || !host.isCurrent() || !isListed(host))
    this.judged[3] += Number(late === undefined)
    return late && `${late.name} does not serve with ${this.#world.stored(late.paths).join(' ')}`
  }

  /** A group that is down has to recover by itself. */
  mayNeedRetry({ name }): boolean {
    return this.#isRecent(`${name} serves`, 10_000) && this.#excused.delete(name)
  }

  /** @returns whether it says that all is done. */
  async askStatus(): Promise<boolean> {
    const askedMs = now()
    const differing = this.#world.copies.filter((host) => host.isReporting && !host.isCurrent())
    const { output } = await this.#world.muster('rollout status --json')
    const statuses = (output.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line))
    for (const host of this.#changedMs < askedMs && !this.#isRecent('restore') ? differing : []) {
      const status = statuses.find(({ copies }) => copies.some(({ name }) => name === host.agent.name))
      // A copy that could not reach the store since it was given other paths is still listed for its former ones.
      const isWrong = status?.phase === 'done' && host.isReporting && !host.isCurrent() && !host.isCurrent(status.paths)
      this.#judge(5, isWrong && `the status says done, and ${host.name} differs from the store`)
    }
    return statuses.length > 0 && statuses.every(({ phase }) => phase === 'done')
  }

  applied({ name, exitCode, output }, values: string[], reverts: boolean): void {
    const { copies } = this.#world
    const atMs = this.#writes.get(values[0])?.atMs
    if (atMs === undefined || this.#isRecent('restore', now() - atMs + AFTERMATH_MS)) return
    const judge = (isWrong, text): void => this.#judge(4, isWrong && `${name} ${text}`)
    const stored = values.filter((value) => this.#world.stored().includes(value))
    const isDisturbed = this.#isRecent('network', now() - atMs + AFTERMATH_MS)
    for (const host of exitCode === 0 && !isDisturbed ? copies : []) {
      const lacks = stored.some((value) => follows(host.paths, keyOf(value)) && !host.program?.values.includes(value))
      const wasThere = Math.max(host.agent.startedMs, host.rereadMs ?? 0) < atMs - NEWS_MS
      judge(lacks && host.isHealthy && host.isReporting && wasThere, `ended with 0, and ${host.name} lacks its change`)
    }
    for (const [group, ledger] of Object.entries(this.#ledgers))
      judge(
        output.includes(`${group}: version`) && !values.some((value) => ledger.hears(keyOf(value))),
        `waited for ${group}, which follows other keys`,
      )
    // A pipeline may see a death before any lead has written it down.
    const hasSeenDeath =
      output.includes('lost the store') &&
      (isDisturbed || this.#isRecent('doubt in web') || this.#isRecent('doubt in jobs'))
    if (output.includes('Took back') && !hasSeenDeath)
      judge(!values.some((value) => this.#lastMs.has(`${value} failed`)), 'took back a change that had not failed')
    judge(exitCode === 1 && !isDisturbed, 'wrote its change, and then could not follow it')
    const isAtFault =
      stored.length === values.length &&
      values.some((value) => this.#lastMs.get(`${value} failed alone`) < now() - NEWS_MS)
    judge(
      reverts && isAtFault && !isDisturbed && !this.#isRecent('operator', now() - atMs),
      'left its change in the store, though it failed',
    )
  }

  #noteChange({ key, value = '' }, before, author: string): void {
    const [next] = valuesIn(value)
    this.#world.note(`${author} writes ${next ?? `nothing to ${key}`}`)
    this.#changedMs = now()
    for (const old of valuesIn(before?.value ?? '')) this.#writes.get(old).leftMs = now()
    if (next !== undefined) this.#writes.set(next, { author, atMs: now(), ...this.#writes.get(next), ...STORED })
    for (const [group, ledger] of Object.entries(this.#ledgers)) {
      ledger.lift(key)
      // A value that a revert brings back is a new change.
      this.#lastMs.delete(`${next} tried in ${group}`)
    }
  }

  #noteState(key: string, text: string, author: string): void {
    const [, , group, lane] = key.split('/')
    const [ledger, state] = [this.#ledgers[group], JSON.parse(text)]
    const parts = this.#world.store.files(`/_rollout_values/${group}/${lane}`)
    const read = (id: string): string =>
      parts.flatMap(({ key: path, value }) => (path.includes(id) ? value : [])).join('')
    const { paths, live: _live, ...shown } = state
    this.#world.note(
      `${author} sets ${paths} to ${JSON.stringify(shown, (_name, part) => (part?.id ? `${part.id.slice(0, 8)}@${part.index}` : part))}`,
    )
    if (author.startsWith('rollout')) this.#see('operator')
    if (state.isAccepted) this.#see(`${group} is forced`)
    if (author.startsWith('rollout')) ledger.lift()
    if (!ledger.noteState(key, state, read)) return
    const { good, target } = ledger.lanes.get(key)
    const news = target.filter((value) => !good.includes(value))
    // In a lane without copies, a death is written down only when one comes back.
    const hasDiedInDoubt =
      state.failure.reason.includes('lost the store') && this.#lastMs.has(`doubt in ${state.failure.copy}`)
    const isDoubtful =
      hasDiedInDoubt ||
      [`doubt in ${group}`, 'network'].some((what) => this.#isRecent(what)) ||
      target.some((value) => this.#isHarmful(value) && !(news.includes(value) && isBad(value)))
    // If another release has confirmed the bad value, the blame falls on those that came with it.
    const isMisled = news.length > 1 && news.some((value) => isBad(value) && ledger.confirmed.has(value))
    if (isDoubtful || isMisled || state.failure.lane !== undefined) this.#excused.add(group)
    else if (state.earlier === undefined && !news.some(isBad))
      this.broken(3, `a good change was stopped: ${state.failure.reason}`)
    for (const value of news) if (ledger.confirmed.has(value)) this.#see(`${value} is refused by ${state.paths}`)
    const isFresh = state.earlier === undefined && state.failure.lane === undefined
    const culprits = news.filter(isBad).map((value) => this.#writes.get(value))
    for (const value of isDoubtful ? target : news) {
      const { author: own, atMs } = this.#writes.get(value)
      // Changes that no copy has tried apart fail together.
      const isInseparable = culprits.some((other) => other.author === own || !this.#wasTriedApart(value, news, group))
      if (isDoubtful || isInseparable) this.#see(`${value} failed`)
      if (
        state.target.since === undefined &&
        isFresh &&
        isBad(value) &&
        news.includes(value) &&
        news.every((one) => this.#writes.get(one).atMs === atMs)
      )
        this.#see(`${value} failed alone`)
    }
    if (isFresh && news.every((value) => this.#writes.get(value).leftMs === undefined)) ledger.refuse({ good, target })
  }

  /** Whether a copy had been given all the bad values among these before this one was written. */
  #wasTriedApart(value: string, news: string[], group: string): boolean {
    return news
      .filter(isBad)
      .every((bad) => this.#lastMs.get(`${bad} tried in ${group}`) < this.#writes.get(value).atMs)
  }

  /** It left the store before a value was written that the group has confirmed since. */
  #isOutdated(value: string, ledger: Ledger, { agent, paths, service }): boolean {
    const { leftMs } = this.#writes.get(value)
    return [...ledger.confirmed].some(
      ([other, confirmedMs]) =>
        keyOf(other) === keyOf(value) &&
        confirmedMs < agent.startedMs &&
        !this.#lastMs.has(`${other} is refused by ${paths}`) &&
        this.#writes.get(other).atMs >= leftMs &&
        !this.#writes.get(other).isUndone &&
        !this.#lastMs.has(`${other} failed`) &&
        !ledger.hasDiedWith(other, paths, this.#world.store.files(`/_rollouts/${service.name}`)),
    )
  }

  #isHarmful(value: string): boolean {
    return isBad(value) || (keyOf(value) === PASSWORD && this.#world.revoked.has(value))
  }

  /** Whether its release is down, or was a moment ago. */
  #isDown(host): boolean {
    this.#noteIfDown(host)
    return this.#isRecent(`${host.service.name} ${host.paths} is down`, 4_000)
  }

  #releaseOf({ service, paths }) {
    return this.#world.copies.filter((one) => one.service === service && `${one.paths}` === `${paths}`)
  }

  #noteIfDown(host): void {
    const { service, paths } = host
    const release = this.#releaseOf(host)
    for (const one of release) if (this.#isAiling(one)) this.#see(`${one.agent.name} ails`)
    // A program that has crashed counts as healthy again only after the settle time.
    const rest = release.filter(({ agent }) => !this.#isRecent(`${agent.name} ails`, 8_000))
    if (
      (rest.length === 0 || 2 * rest.length < release.length) &&
      rest.every(({ agent }) => now() < agent.startedMs + SETTLE_MS)
    )
      this.#see(`${service.name} ${paths} is down`)
  }

  /** For another reason than a change on trial. */
  #isAiling(host): boolean {
    const isHarmed = (value): boolean => this.#isHarmful(value) && this.#ledgerOf(host).confirmed.has(value)
    return (
      host.isSick ||
      this.#world.isDatabaseDown ||
      this.#isRecent(`${host.agent.name} is cut off`, 5_000) ||
      !host.agent.isAlive ||
      host.agent.isStopping ||
      host.program?.values.some(isHarmed) ||
      (!host.isHealthy && this.#isRecent('broken file'))
    )
  }

  #judge(rule: number, problem): void {
    this.judged[rule] += 1
    if (problem) this.broken(rule, problem)
  }

  #ledgerOf({ service }): Ledger {
    return this.#ledgers[service.name]
  }

  #see(what: string): void {
    this.#lastMs.set(what, now())
  }

  #isRecent(what: string, ms = AFTERMATH_MS): boolean {
    return now() - (this.#lastMs.get(what) ?? NEVER) <= ms
  }
}

/** The incidents of a simulated day. Each takes the instance that it affects, and resolves when the incident is over. */
import { KEYS } from './host.ts'
import { BAD, PASSWORD, valuesIn } from './program.ts'
import { elapse, now } from './scheduler.ts'
import { VALUE_BYTES_MAX } from './store.ts'

/** The paths that a release may follow. */
export const RELEASES = [['/app'], ['/app'], ['/app/db'], ['/app/db', '/app/ui'], ['/app/ui']]
const SETTINGS = KEYS.filter((key) => key !== PASSWORD)

const aWhile = ({ random }): Promise<void> => elapse(random.between(2_000, 30_000))
const hostsOf = ({ hosts }, service) => hosts.filter((host) => host.service === service && !host.isRetired)
const anyValue = (world, key: string): string =>
  world.newValue(key, world.random.chance(0.45) ? world.random.pick(BAD) : 'works')

async function pipeline(world, { isBlind = false, isNarrow = false, isLarge = false } = {}): Promise<void> {
  const { random } = world
  const prefix = random.pick(['/app', '/app/db', '/app/ui'])
  const keys = SETTINGS.filter((key) => key.startsWith(prefix))
  const first = random.pick(keys)
  const document = {}
  for (const key of keys.filter((one) => one === first || isLarge || random.chance(0.15))) {
    const names = key.slice(prefix.length + 1).split('/')
    document[names[0]] ??= {}
    const parent = names.length === 1 ? document : document[names[0]]
    parent[names.at(-1)] = (key === first ? anyValue(world, key) : world.newValue(key)).padEnd(
      isLarge ? VALUE_BYTES_MAX : 0,
      '.',
    )
  }
  const text = JSON.stringify(document)
  const top = isNarrow ? prefix : '/app'
  const flag = random.chance(0.7) ? '--revert-on-failure' : '--wait'
  const ended = await world.muster(`apply /app.json --prefix ${prefix} --yes --no-values --wait-timeout 60s ${flag}`, {
    files: new Map([['/app.json', text]]),
    rights: { read: isBlind ? [top] : [top, '/_rollouts/'], write: [top] },
  })
  world.rules.applied(ended, valuesIn(text), flag === '--revert-on-failure')
}

/** One host after the other, by a restart or by HUP. */
async function deploy(world, service, paths): Promise<void> {
  service.paths = paths
  for (const host of hostsOf(world, service)) {
    if (service.command === 'render' && world.random.chance(0.5)) reread(host)
    else host.stop()
    await elapse(world.random.wait(4_000))
  }
}

/** As a deploy tool does it: each host is away for a while, and the next one follows when it serves again. */
async function rollingDeploy(world, service): Promise<void> {
  const { random } = world
  const kills = random.chance(0.3)
  for (const host of hostsOf(world, service)) {
    const { agent } = host
    host.installMs = random.wait(8_000) % 40_000
    if (kills) INCIDENTS.kill(world, host)
    else host.stop()
    await world.until(() => host.agent !== agent && host.isHealthy, 60_000)
    host.installMs = 0
  }
}

async function databaseOutage(world): Promise<void> {
  const unwitnessed = world.rules.outage()
  const set = (isDatabaseDown: boolean): void => {
    world.note(`== the database is ${isDatabaseDown ? 'away' : 'back'}`)
    for (const host of unwitnessed) world.rules.disturbed(host)
    world.isDatabaseDown = isDatabaseDown
    for (const host of world.hosts) host.program?.react()
  }
  if (world.isDatabaseDown) return
  set(true)
  await elapse(world.random.chance(0.5) ? 3_000 : world.random.between(3_000, 40_000))
  set(false)
}

/** All copies restart while they cannot reach the store. @param meanwhile What happens to the store until they can. */
async function bootCutOff(world, service, meanwhile: () => Promise<void>): Promise<void> {
  const hosts = hostsOf(world, service)
  for (const host of hosts) Object.assign(host, { bootsCutOff: true }).stop()
  await elapse(15_000)
  await meanwhile()
  world.note('== the store is reachable again')
  for (const host of hosts) host.bootsCutOff = host.agent.isCutOff = false
}

function restore(world, backup: number, backupMs: number): void {
  world.note('== the backup is restored')
  world.store = world.store.restored(backup)
  world.store.put('/services/api/1', '10.0.0.9:80')
  world.rules.restored(backupMs)
}

function reread(host): void {
  host.rereadMs = now()
  host.writeTemplates()
  host.agent.signal('SIGHUP')
}

function breakFiles(world, set: (isOn: boolean) => void): Promise<void> {
  for (const host of world.copies) if (host.service.command === 'render') world.rules.disturbed(host, 'bad file')
  return during(world, set)
}

function setSick(host, isSick: boolean): void {
  if (isSick) host.world.rules.disturbed(host)
  host.isSick = isSick
  host.program?.react()
}

async function during(world, set: (isOn: boolean) => void): Promise<void> {
  set(true)
  await aWhile(world)
  world.note('== a fault ends')
  set(false)
}

export const INCIDENTS = {
  pipeline: (world) => pipeline(world),
  'pipeline that cannot read rollouts': (world) => pipeline(world, { isBlind: true }),
  'pipeline with rights on its prefix only': (world) => pipeline(world, { isNarrow: true }),
  'version larger than a value may be': (world) => pipeline(world, { isLarge: true }),
  'two pipelines at once': (world) =>
    Promise.all([pipeline(world), elapse(world.random.wait(50)).then(() => pipeline(world))]),
  'plain write'(world) {
    const key = world.random.pick(SETTINGS)
    world.store.put(key, key === '/app/db/pool' && world.random.chance(0.5) ? undefined : anyValue(world, key))
  },
  release: (world, { service }) => deploy(world, service, world.random.pick(RELEASES)),
  async 'release that is rolled back'(world, { service }) {
    const before = service.paths
    await deploy(world, service, world.random.pick(RELEASES))
    await aWhile(world)
    await deploy(world, service, before)
  },
  'change during a deploy': (world, { service }) =>
    Promise.all([rollingDeploy(world, service), elapse(world.random.wait(3_000)).then(() => pipeline(world))]),
  'database outage during a change': (world) =>
    Promise.all([pipeline(world), aWhile(world).then(() => databaseOutage(world))]),
  'start from the cache': (world, { service }) =>
    bootCutOff(world, service, async () => INCIDENTS['plain write'](world)),
  async 'start from the cache, and a restore'(world, { service }) {
    const [{ store }, backup, backupMs] = [world, world.store.log.length, now()]
    await pipeline(world)
    await bootCutOff(world, service, async () => world.store === store && restore(world, backup, backupMs))
  },
  'agent restart': (_world, host) => host.stop(),
  'scale up': (world, { service }) => world.addHost(service),
  'scale down'(world, host) {
    host.isRetired = world.copies.some((other) => other !== host && other.service === host.service)
    host.stop()
  },
  kill(world, host) {
    world.rules.disturbed(host)
    host.agent.kill()
  },
  'restart of all copies'(world, { service }) {
    for (const host of hostsOf(world, service)) host.stop()
  },
  'sick copy': (world, host) => during(world, (isSick) => setSick(host, isSick)),
  async 'copy that was sick before a change'(world, host) {
    setSick(host, true)
    await elapse(35_000)
    await pipeline(world)
    setSick(host, false)
  },
  'copy that is cut off': (world, { agent }) => during(world, (isCutOff) => Object.assign(agent, { isCutOff })),
  'lost answers': (world) => during(world, (isOn) => Object.assign(world, { lossRate: isOn ? 0.05 : 0 })),
  'full store': (world) => during(world, (isFull) => Object.assign(world.store, { isFull })),
  'empty list of instances': (world) =>
    breakFiles(world, (isEmpty) => world.store.put('/services/api/1', isEmpty ? undefined : '10.0.0.9:80')),
  'typo in a template': (world, { service }) =>
    breakFiles(world, (hasTypo) => {
      for (const host of service.command === 'render' ? hostsOf(world, service) : [])
        reread(Object.assign(host, { hasTypo }))
    }),
  /** The database takes one password at a time, and changes it before or after the store does. */
  async 'rotated password'(world) {
    const [old, next] = [...world.stored([PASSWORD]), world.newValue(PASSWORD)]
    world.revoked.add(next)
    const inDatabase = (): void => {
      world.note(`== the database takes ${next}`)
      world.revoked.add(old).delete(next)
      for (const host of world.hosts) {
        world.rules.disturbed(host)
        host.program?.react()
      }
    }
    const steps = [inDatabase, () => world.store.put(PASSWORD, next)]
    if (world.random.chance(0.5)) steps.reverse()
    steps[0]()
    await elapse(world.random.wait(10_000))
    steps[1]()
  },
  async restore(world) {
    const [backup, backupMs] = [world.store.log.length, now()]
    await aWhile(world)
    restore(world, backup, backupMs)
  },
  retry: (world, { service }) => world.muster(`rollout retry ${service.name}`),
  accept: (world, { service }) => world.muster(`rollout accept ${service.name}`),
}

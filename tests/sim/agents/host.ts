/** A simulated machine that runs one instance of a program, and restarts its agent whenever the agent exits, as systemd does. */
import { isInFile, isSame, SETTLE_MS, SimProgram } from './program.ts'
import { later, now } from './scheduler.ts'

/** For news to reach a copy, and for its program to stop. */
export const NEWS_MS = 1_000
export const LINGER_MS = 2_000
export const KEYS = ['/app/db/host', '/app/db/password', '/app/db/pool', '/app/ui/theme', '/app/ui/title', '/app/log']
export const follows = (paths: readonly string[], key: string): boolean =>
  paths.some((path) => key.startsWith(`${path}/`))

export class Host {
  isSick = false
  isRetired = false
  hasTypo = false
  /** Its next agent cannot reach the store. */
  bootsCutOff = false
  /** How much longer than usual its next agent takes to appear. */
  installMs = 0
  agent
  program: SimProgram | undefined
  /** Those that the agent follows. */
  paths: readonly string[] = []
  #starts = 0
  readonly #cache = new Map()

  /** @param isAlone It has no group, and shows what the copies would do without one. */
  constructor(world, service, name: string, isAlone = false) {
    Object.assign(this, { world, service, name, isOnlyVoter: isAlone })
    this.#start()
  }

  get isHealthy(): boolean {
    return this.agent.isAlive && this.program?.isHealthy === true
  }

  /** It has had the time and the means to say what it runs. */
  get isReporting(): boolean {
    const { agent, program, rereadMs = 0 } = this
    return (
      agent.isAlive &&
      !agent.isStopping &&
      !agent.isCutOff &&
      program?.isRunning === true &&
      now() > Math.max(program.startedMs, rereadMs) + 2 * NEWS_MS
    )
  }

  /** Whether its program runs exactly what the store has below these paths. */
  isCurrent(paths = this.paths): boolean {
    return isSame(this.program?.values ?? [], this.world.stored(paths))
  }

  stop(): void {
    if (!this.agent.isStopping) this.agent.signal('SIGTERM')
    this.agent.isStopping = true
  }

  explode(): void {
    this.agent.say('is killed with its program\n')
    this.world.rules.exploded(this)
    this.agent.kill()
  }

  /** Puts the templates of the service's release in place. */
  writeTemplates(): void {
    const { paths, command } = this.service
    const isRender = command === 'render'
    const values = KEYS.filter((key) => follows(paths, key) && (isRender || isInFile(key))).map(
      (key) => `{{getv "${key}" ""}}`,
    )
    const keys = JSON.stringify(isRender ? [...paths, '/services/api'] : paths)
    const servers = isRender ? '{{getvs "/services/api/*"}}' : ''
    this.agent.files.set('/conf/conf.d/app.toml', `[template]\nsrc = "app"\ndest = "/app.conf"\nkeys = ${keys}\n`)
    this.agent.files.set('/conf/templates/app', `${values.join(' ')} servers ${servers} ${this.hasTypo ? 'typo' : ''}`)
    this.paths = paths
  }

  #start(): void {
    const { world, service } = this
    if (this.isRetired) return
    const name = `${this.name}.${++this.#starts}`
    const own = ['/_rollouts', '/_rollout_values'].map((top) => `${top}/${service.name}/`)
    this.program = undefined
    this.agent = world.launch(this.#words(name), {
      name,
      startedMs: now(),
      rights: { read: ['/app', '/services', ...own], write: [`/services/${service.name}/`, ...own] },
      isHealthy: () => this.isHealthy,
      isCutOff: this.bootsCutOff,
      cache: this.#cache,
      spawn: (env) => {
        this.program = new SimProgram(this, env)
        return this.program
      },
    })
    this.writeTemplates()
    this.agent.on('gone', () => {
      world.rules.ended(this)
      later(this.installMs + world.random.between(500, 4_000), () => this.#start())
    })
  }

  #words(name: string): string[] {
    const { command, paths, hasCheck, hasCache, reloads, share, minHealthy, name: group } = this.service
    const settle = `--settle ${SETTLE_MS}ms`
    const check = hasCheck ? '--check tcp://10.0.0.1:80' : ''
    const turns = this.isOnlyVoter
      ? ''
      : `--group ${group} --name ${name} --share ${share}% ${settle} --start-timeout 5s ${check} ${hasCache ? '--cache-dir /cache' : ''}`
    const instance = hasCheck ? `--port 80 --host 10.0.0.1 --id ${this.name} --linger ${LINGER_MS}ms` : ''
    const env = `env ${paths.join(' --prefix ')}`
    const files = reloads ? '--confdir /conf --reload-signal HUP' : ''
    const minimum = `--min-healthy ${minHealthy < 1 ? `${100 * minHealthy}%` : minHealthy}`
    const run = this.isOnlyVoter
      ? env
      : `run ${group} --config ${paths.join(' --config ')} ${instance} ${files} ${minimum}`
    const render = `render --confdir /conf --watch --restart ${settle}`
    return `${{ env, run, render }[command]} ${turns} -- app`.split(/ +/)
  }
}

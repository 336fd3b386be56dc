/**
 * A real Consul and a muster proxy that get the same requests, and the comparison of what they list afterwards.
 *
 * Consul's responses are translated by the functions under "Tolerated differences". Everything else must be equal.
 */
import { isIP } from 'node:net'
import { expect, onTestFailed } from 'vitest'
import { askConsul } from '../support/consul-rig.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { initCluster } from '../support/init-cluster.ts'
import { startConsul } from '../support/real-consul.ts'

async function startProxy(): Promise<string> {
  const cluster = await initCluster(['a'])
  await cluster.startMembers()
  await cluster.healthy()
  const url = `http://127.0.0.1:${await freePort()}`
  const flags = `--proxy-connection muster-cluster/admin/connection.json --data-dir proxy --listen-client-urls ${url}`
  const proxy = cluster.start(`exec musterd --proxy on ${flags}`)
  onTestFailed(() => console.error(`--- proxy\n${proxy.stderr.slice(-3000)}`))
  await proxy.untilOutput(/is ready/)
  return url
}

export async function startPair() {
  const [consul, muster] = await Promise.all([startConsul(), startProxy()])
  return { consul, muster }
}

/** The requests for the services whose names begin with one prefix. Lives with different prefixes can run side by side. */
export class Life {
  readonly prefix: string
  readonly #urls: { consul: string; muster: string }
  /** For the message of a failure. */
  readonly #history: string[] = []

  constructor(urls: { consul: string; muster: string }, prefix: string) {
    this.#urls = urls
    this.prefix = prefix
  }

  /** Returns both statuses, and compares nothing. @param target What follows `/v1/agent/`. @param body Text is sent as it is. */
  async send(target: string, body?: unknown, method = 'PUT') {
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    this.#history.push(`${method} /v1/agent/${target} ${text ?? ''}`)
    const statusAt = async (url) => (await askConsul(url, `agent/${target}`, { method, body: text })).status
    const [consul, muster] = await Promise.all([statusAt(this.#urls.consul), statusAt(this.#urls.muster)])
    return { consul, muster }
  }

  /** Sends a request, and compares the statuses and the catalogs. Returns the status. */
  async step(target: string, body?: unknown, method = 'PUT'): Promise<number> {
    const { consul, muster } = await this.send(target, body, method)
    expect(muster, this.#message).toBe(consul)
    await this.compare()
    return consul
  }

  /** Like `step`, for a request that must succeed. */
  async put(target: string, body?: unknown): Promise<void> {
    expect(await this.step(target, body), this.#message).toBe(200)
  }

  /** Waits until Consul's checks have these statuses, in the order of their ids, and then compares. */
  async until(...statuses: string[]): Promise<void> {
    this.#history.push(`until ${statuses}`)
    const current = async () => (await this.checks()).consul.map(({ Status }) => Status)
    await expect.poll(current, { message: this.#message }).toEqual(statuses)
    await this.compare()
  }

  /** The entries of `agent/checks` on both sides, in the order of their ids. */
  async checks() {
    const checksAt = async (url) => {
      const all = Object.values(await get(url, 'agent/checks'))
      return sortedBy('CheckID', all).filter(({ ServiceName }) => ServiceName.startsWith(this.prefix))
    }
    return { consul: await checksAt(this.#urls.consul), muster: await checksAt(this.#urls.muster) }
  }

  /** Checks run at different moments on the two sides, so muster gets time to catch up. */
  async compare(): Promise<void> {
    let mismatch: unknown
    await eventually('equal catalogs', async () => {
      const [consul, muster] = await Promise.all([this.#view(this.#urls.consul), this.#view(this.#urls.muster)])
      // Consul's catalog follows its agent with a delay. Until then, it would agree with a muster that has ignored the request.
      if (!isInSync(consul)) return false
      try {
        expect(comparable(muster, hasDefaultAddress(consul)), this.#message).toEqual(comparable(translate(consul)))
        return true
      } catch (error) {
        mismatch = error
        return false
      }
    }).catch((timeout) => {
      throw mismatch ?? timeout
    })
  }

  get #message(): string {
    return `after these requests:\n${this.#history.join('\n')}\n`
  }

  async #view(url: string) {
    const isOwn = (name) => name.startsWith(this.prefix)
    const [catalog, services, checks] = await Promise.all(
      ['catalog/services', 'agent/services', 'agent/checks'].map((target) => get(url, target)),
    )
    const names = Object.keys(catalog).filter(isOwn).sort()
    const health = async (query) => {
      const lists = await Promise.all(names.map((name) => get(url, `health/service/${name}${query}`)))
      return Object.fromEntries(lists.flat().map((entry) => [entry.Service.ID, entry]))
    }
    return {
      tags: Object.fromEntries(names.map((name) => [name, catalog[name].toSorted()])),
      health: await health(''),
      passing: Object.keys(await health('?passing')).sort(),
      services: filterValues(services, ({ Service }) => isOwn(Service)),
      checks: filterValues(checks, ({ ServiceName }) => isOwn(ServiceName)),
    }
  }
}

async function get(url: string, target: string) {
  const { status, body } = await askConsul(url, target)
  if (status !== 200) throw new Error(`${url}/v1/${target} answers ${status}: ${body}`)
  return body
}

const sortedBy = (field, list) => list.toSorted((one, other) => one[field].localeCompare(other[field]))
const filterValues = (map, keep) => Object.fromEntries(Object.entries(map).filter(([, value]) => keep(value)))
const mapValues = (map, change) => Object.fromEntries(Object.entries(map).map(([key, value]) => [key, change(value)]))
const pick = (object, fields) => Object.fromEntries(fields.map((field) => [field, object[field]]))

const SERVICE_FIELDS = ['ID', 'Service', 'Tags', 'Address', 'Port', 'Meta', 'TaggedAddresses', 'Weights']
const OWNER_FIELDS = ['Node', 'ServiceID', 'ServiceName', 'ServiceTags']

/** Go writes an empty list or map as null, or leaves it out. */
function serviceFields(service) {
  const { Tags, Meta, TaggedAddresses } = service
  return {
    ...pick(service, SERVICE_FIELDS),
    Tags: Tags ?? [],
    Meta: Meta ?? {},
    TaggedAddresses: TaggedAddresses ?? {},
  }
}

function isInSync({ health, services, checks }): boolean {
  const entries = Object.values(health)
  const listedChecks = entries.flatMap(({ Checks }) => Checks).filter(({ ServiceID }) => ServiceID !== '')
  const summary = (someServices, someChecks) =>
    JSON.stringify([
      sortedBy('ID', someServices).map(serviceFields),
      sortedBy('CheckID', someChecks).map(({ CheckID, Status }) => [CheckID, Status]),
    ])
  const listedServices = entries.map(({ Service }) => Service)
  return summary(listedServices, listedChecks) === summary(Object.values(services), Object.values(checks))
}

/** The fields that are compared. @param isDefaultAddress Whether an instance has an address that it did not register. */
function comparable(view, isDefaultAddress = (_service) => false) {
  const service = (each) => ({ ...serviceFields(each), ...(isDefaultAddress(each) && { Address: '' }) })
  const check = (each, fields) => ({ ...pick(each, [...OWNER_FIELDS, ...fields]), ServiceTags: each.ServiceTags ?? [] })
  return {
    ...view,
    health: mapValues(view.health, ({ Node, Service, Checks }) => ({
      Node: Node.Node,
      Service: service(Service),
      Checks: Checks.map((each) => check(each, ['CheckID', 'Status'])),
    })),
    services: mapValues(view.services, service),
    checks: mapValues(view.checks, (each) => ({
      ...check(each, ['CheckID', 'Name', 'Status', 'Type']),
      Notes: withoutDefaultReason(each.Notes),
      Output: noteIn(each.Output),
    })),
  }
}

// Tolerated differences. COMPATIBILITY.md lists each of them under "Consul's registrations".

function translate(view) {
  const service = (each) => withOneWeight(withoutAddedAddresses(each))
  return {
    ...view,
    health: mapValues(view.health, ({ Node, Service, Checks }) => ({
      Node,
      Service: service(Service),
      Checks: [asOneCheck(Node, Service, Checks)],
    })),
    services: mapValues(view.services, service),
  }
}

/** The catalog shows one check for each instance, with the worst status. */
function asOneCheck({ Node }, { ID, Service, Tags }, checks) {
  const maintenance = checks.find(({ CheckID }) => CheckID === `_service_maintenance:${ID}`)
  const Status = ['critical', 'warning', 'passing'].find((status) => checks.some((each) => each.Status === status))
  const CheckID = maintenance?.CheckID ?? `service:${ID}`
  return { Node, ServiceID: ID, ServiceName: Service, ServiceTags: Tags, CheckID, Status }
}

/** An instance has one weight, by default 100. Consul's default is 1, so no life may register that. */
function withOneWeight(service) {
  const weight = service.Weights.Passing === 1 ? 100 : service.Weights.Passing
  return { ...service, Weights: { Passing: weight, Warning: weight } }
}

/** Consul repeats an IP address as `lan_ipv4` and `wan_ipv4`, or their twins for IPv6. */
function withoutAddedAddresses(service) {
  const given = Object.entries(service.TaggedAddresses ?? {}).filter(([tag]) => !/^[lw]an_ipv[46]$/.test(tag))
  return { ...service, TaggedAddresses: Object.fromEntries(given) }
}

/** Without an address, Consul leaves the field empty, and muster fills in the machine's. */
function hasDefaultAddress(consulView) {
  return ({ ID, Address }) => consulView.services[ID]?.Address === '' && isIP(Address) !== 0
}

/** Only a heartbeat's note is the same on both sides. Every note of a life begins with this word. */
function noteIn(output: string): string {
  return output.startsWith('note') ? output : ''
}

/** Consul makes up a reason for maintenance if the request has none. */
function withoutDefaultReason(notes: string): string {
  return notes.startsWith('Maintenance mode is enabled for this service') ? '' : notes
}

/** The test data of the discovery benchmarks (100 services of 20 instances), and functions that load it into each kind of server. */
import { randomInt } from 'node:crypto'
import { registrationKeysOf } from '../../src/catalog/layouts/keys.ts'
import { makeInstance } from '../../src/catalog/record.ts'
import { put, randomValue } from '../requests.ts'
import { inBatches } from '../rows/tokens.ts'

export const INSTANCES_PER_SERVICE = 20
export const VALUE_BYTES = 256
/** Longer than any round of the benchmark. */
const TTL_SECONDS = 86_400
/** TTLs vary by this much, because real instances renew at different times and so have different expiration times. */
const TTL_JITTER_SECONDS = 30

export const SERVICES = Array.from({ length: 100 }, (_, at) => `s${at}`)
/** Each of 20 machines runs one instance of every service. */
const INSTANCES = SERVICES.flatMap((name, service) =>
  Array.from({ length: INSTANCES_PER_SERVICE }, (_, at) => ({
    name,
    id: `i${at}`,
    host: `10.0.0.${at + 1}`,
    port: 8000 + service,
  })),
)
export const KEYS = INSTANCES.map(({ name, id }) => `/services/${name}/${id}`)

export function randomTtl(): number {
  return TTL_SECONDS + randomInt(TTL_JITTER_SECONDS)
}

/** Writes one key with a random value for each instance. */
export async function fillKeys(url: string): Promise<void> {
  await inBatches(KEYS, (key) => create(url, key, randomValue(VALUE_BYTES)))
}

/** Writes the same keys as `muster register` would, because the catalog ignores random values. */
export async function fillCatalog(url: string): Promise<void> {
  const keys = INSTANCES.flatMap((one) => {
    const layoutOptions = { prefix: '/services', domain: '', exposedPort: one.port }
    return registrationKeysOf(makeInstance({ ...one, ttl: TTL_SECONDS }), ['registrator'], layoutOptions)
  })
  await inBatches(keys, ({ path, value }) => create(url, path, encodeURIComponent(value)))
}

/** Registers the instances directly in Consul's catalog, as the machines' agents would. */
export async function fillConsul(url: string): Promise<void> {
  await inBatches(INSTANCES, async ({ name, id, host, port }) => {
    const body = JSON.stringify({
      Node: id,
      Address: host,
      Service: { ID: name, Service: name, Address: host, Port: port },
      Check: { CheckID: `service:${name}`, Name: name, ServiceID: name, Status: 'passing' },
    })
    const response = await fetch(`${url}/v1/catalog/register`, { method: 'PUT', body })
    const text = await response.text()
    if (!response.ok) throw new Error(`Consul refused an instance: ${text}`)
  })
}

async function create(url: string, key: string, value: string): Promise<void> {
  const status = await put(`${url}/v2/keys${key}`, value, randomTtl())
  if (status !== 201) throw new Error(`writing ${key} was answered with ${status}`)
}

/** Service instances and request helpers for tests of the Consul API. Contains no assertions. */
import { registrationKeysOf } from '../../src/catalog/layouts/keys.ts'
import { makeInstance, type ServiceInstance } from '../../src/catalog/record.ts'

/** The keys that an agent writes, in their order. */
export function instanceKeys(name: string, id: string, more: Partial<ServiceInstance> = {}) {
  const instance = makeInstance({ name, id, host: '10.0.0.5', port: 80, ttl: 30, ...more })
  return registrationKeysOf(instance, ['registrator'], { prefix: '/services', domain: '', exposedPort: 80 })
}

/** As a command of the store has it. */
export function ttlOf(seconds: number) {
  return { ms: seconds * 1000, expirationMs: Date.now() + seconds * 1000 }
}

/** The body is parsed if it is JSON. @param target What follows `/v1/`. */
export async function askConsul(url: string, target: string, init: RequestInit = {}) {
  const response = await fetch(`${url}/v1/${target}`, init)
  const { status, headers } = response
  const text = await response.text()
  const body = headers.get('content-type') === 'application/json' && text !== '' ? JSON.parse(text) : text
  return { status, headers, body, index: Number(headers.get('x-consul-index')) }
}

/** Of an answer of `/v1/health/service/NAME`. */
export function idsOf({ body }: { readonly body: readonly { readonly Service: { readonly ID: string } }[] }): string {
  return body.map(({ Service }) => Service.ID).join(' ')
}

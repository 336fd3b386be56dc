/** Registrations without a TTL and without an agent, for services that run elsewhere. */
import { isCrashed } from '../../catalog/crash.ts'
import { RegisterError } from '../../catalog/errors.ts'
import { instancesIn, resolveLookup } from '../../catalog/instance-list.ts'
import { registrationKeysOf } from '../../catalog/layouts/keys.ts'
import { readService } from '../../catalog/read-services.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import { describeInstance, type Service } from './service.ts'

/** Validates all services before it writes any. A second call updates them in place. @throws RegisterError; ClientError. */
export async function registerPermanently(
  client: Keys,
  services: readonly Service[],
  settings: RegistrationSettings,
): Promise<void> {
  const keys = services.flatMap(({ instance }) => keysFor(instance, settings))
  if (services.some(({ check }) => check !== undefined))
    throw badSettingsError(
      'nothing would run the check of a permanent registration: leave out the check or --permanent',
    )
  for (const [name, sameName] of Map.groupBy(services, ({ instance }) => instance.name)) {
    const ids = new Set(sameName.map(({ instance }) => instance.id))
    for (const found of await readAllInstances(client, name, settings))
      if (ids.has(found.id)) requireNotAgentManaged(found)
  }
  for (const { path, value } of keys) await client.set(path, value)
}

/** Removes a permanent registration or a crash record. @throws RegisterError; ClientError. */
export async function deregister(
  client: Keys,
  instance: ServiceInstance,
  settings: RegistrationSettings,
): Promise<void> {
  requireNotAgentManaged(instance)
  for (const { path } of keysFor({ ...instance, status: 'passing' }, settings).toReversed()) {
    await client.delete(path).catch((error: unknown) => {
      if (!isNotFoundError(error)) throw error
    })
  }
}

export async function readAllInstances(
  client: Keys,
  name: string,
  { prefix }: RegistrationSettings,
): Promise<readonly ServiceInstance[]> {
  const lookup = resolveLookup(name, { prefix, healthyOnly: false })
  const { addresses, records } = await readService(client, lookup, { quorum: true })
  return instancesIn(lookup, addresses, records)
}

function keysFor(instance: ServiceInstance, settings: RegistrationSettings): ReturnType<typeof registrationKeysOf> {
  const keys = registrationKeysOf(instance, settings.layouts, { ...settings, exposedPort: instance.port })
  const isFindable = settings.layouts.some((layout) => layout === 'registrator' || layout === 'json')
  if (isFindable && keys.every(({ kind }) => kind === 'instance')) return keys
  throw badSettingsError(
    'a permanent registration needs the layout registrator or json, and may add only SkyDNS layouts',
  )
}

/** Throws if an agent maintains the instance. Only agents write a TTL into the record. */
function requireNotAgentManaged(instance: ServiceInstance): void {
  if (instance.ttl === 0 || isCrashed(instance)) return
  throw badSettingsError(
    `an agent registers ${describeInstance(instance)}, and would write it again: stop that agent, or use muster drain`,
  )
}

function badSettingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}

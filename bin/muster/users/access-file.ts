/**
 * An access file: services, roles and users in YAML or JSON.
 *
 * Owns: the format, and what a service may do. A message names places and never values, since somebody may have put a secret there.
 */

import type { AccessJson } from '../../../src/api.ts'
import { readYaml } from '../../../src/platform/yaml-text.ts'
import { patternsFor } from '../../../src/rollout/records.ts'
import { serviceUser } from '../config/group-name.ts'

const SERVICE_NAME = /^(?=.{1,100}$)[A-Za-z0-9][\w.-]*(\/[A-Za-z0-9][\w.-]*)*$/
const SECRET = /passw|token|secret/i

/** To register as itself, find others, read its own configuration and join its rollout. @throws RangeError */
export function serviceAccess(name: string, moreRoles: readonly string[] = []): AccessJson {
  if (!SERVICE_NAME.test(name) || name === 'root')
    throw new RangeError(
      `cannot name a service "${name}": expected up to 100 letters, digits, dots, dashes, _ and slashes, and not root`,
    )
  const user = serviceUser(name)
  const role = `service:${user}`
  const read = [...patternsOf('/services'), ...patternsOf(`/config/${name}`), ...patternsFor(user)]
  const write = [...patternsOf(`/services/${name}`), ...patternsFor(user)]
  return { users: [{ user, roles: [role, ...moreRoles] }], roles: [{ role, read, write }] }
}

/** @throws Error with one sentence, which goes behind the name of the file. */
export function parseAccessFile(text: string): AccessJson {
  // Scalars stay text: a user may be called 007 or no.
  const document: unknown = readYaml(text, { schema: 'failsafe', customTags: ['null'], merge: true }).toJS({
    mapAsMap: true,
  })
  // With --prune, a file that was cut to nothing would remove everybody.
  if (document === null) throw new Error('it is empty')
  const top = fieldsOf(document, 'the file', ['services', 'roles', 'users'])
  const listed = top.get('services')
  const services = Array.isArray(listed)
    ? textsOf(listed, 'services').map((name) => serviceAccess(name))
    : [...mapOf(listed, 'services')].map(([name, value]) =>
        serviceAccess(
          name,
          textsOf(fieldsOf(value, `services.${name}`, ['roles']).get('roles'), `services.${name}.roles`),
        ),
      )
  const roles = [...mapOf(top.get('roles'), 'roles')].map(([role, value]) => {
    const fields = fieldsOf(value, `roles.${role}`, ['read', 'write', 'readwrite'])
    const granted = (verb: string): readonly string[] =>
      textsOf(fields.get(verb), `roles.${role}.${verb}`).flatMap((path) => patternsOf(path, `roles.${role}.${verb}`))
    return {
      role,
      read: [...granted('read'), ...granted('readwrite')],
      write: [...granted('write'), ...granted('readwrite')],
    }
  })
  const users = [...mapOf(top.get('users'), 'users')].map(([user, value]) => {
    if (value instanceof Map) refuseSecrets(value, `users.${user}`)
    return { user, roles: textsOf(value, `users.${user}`, 'roles') }
  })
  const all = {
    users: [...services.flatMap((one) => one.users), ...users],
    roles: [...services.flatMap((one) => one.roles), ...roles],
  }
  refuseTwice(
    'user or service',
    all.users.map(({ user }) => user),
  )
  refuseTwice(
    'role',
    all.roles.map(({ role }) => role),
  )
  return all
}

/** A path stands for itself and all below it. One that ends in a star is a prefix, as in the v2 API. */
function patternsOf(path: string, where = ''): readonly string[] {
  if (!path.startsWith('/') || /\/\/|\/\.\.?(\/|$)|\*./s.test(path))
    throw new Error(
      `${where}: a path begins with "/", has no empty, "." or ".." names, and may have "*" only at its end`,
    )
  if (path.endsWith('*')) return [path]
  const directory = path.replace(/\/$/, '')
  return directory === '' ? ['/*'] : [directory, `${directory}/*`]
}

function mapOf(value: unknown, where: string): ReadonlyMap<string, unknown> {
  if (value === undefined || value === null) return new Map()
  if (value instanceof Map && [...value.keys()].every((key) => typeof key === 'string')) return value
  throw new Error(`${where}: expected names, each with a colon`)
}

function fieldsOf(value: unknown, where: string, known: readonly string[]): ReadonlyMap<string, unknown> {
  const fields = mapOf(value, where)
  refuseSecrets(fields, where)
  const unknown = [...fields.keys()].find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`${where}: unknown field "${unknown.slice(0, 40)}"; expected ${known.join(', ')}`)
  return fields
}

function textsOf(value: unknown, where: string, what = 'texts'): readonly string[] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value
  throw new Error(`${where}: expected a list of ${what}, such as [a, b]`)
}

function refuseSecrets(fields: ReadonlyMap<unknown, unknown>, where: string): void {
  if ([...fields.keys()].some((name) => SECRET.test(String(name))))
    throw new Error(`${where}: an access file holds no secrets; use muster token add, or muster user passwd`)
}

function refuseTwice(what: string, names: readonly string[]): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new Error(`the ${what} "${name}" is there twice`)
    seen.add(name)
  }
}

/**
 * An access file: services, roles and users in YAML or JSON.
 *
 * Owns: the format, and what a service may do. A message names places and never values, since somebody may have put a secret there.
 */

import * as v from 'valibot'
import type { AccessJson } from '../../../src/api.ts'
import { parseWith } from '../../../src/platform/schema.ts'
import { permissionPatterns } from '../../../src/rollout/records.ts'
import { converted, fields, named, readTextYaml } from '../cli/yaml-schema.ts'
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
  const read = [...patternsOf('/services'), ...patternsOf(`/config/${name}`), ...permissionPatterns(user)]
  const write = [...patternsOf(`/services/${name}`), ...permissionPatterns(user)]
  return { users: [{ user, roles: [role, ...moreRoles] }], roles: [{ role, read, write }] }
}

const TEXTS = v.nullish(v.array(v.string(), 'expected a list, such as [a, b]'), [])
const NO_SECRETS = v.check(
  (value: unknown) => !(value instanceof Map && [...value.keys()].some((name) => SECRET.test(String(name)))),
  'an access file holds no secrets; use muster token add, or muster user passwd',
)
const PATTERNS = v.pipe(
  TEXTS,
  converted((paths: string[]) => paths.flatMap(patternsOf)),
)

function withoutSecrets<T>(schema: v.GenericSchema<unknown, T>) {
  return v.pipe(v.unknown(), NO_SECRETS, schema)
}

const SERVICE_NAMES = v.pipe(
  TEXTS,
  v.transform((names) => names.map((name) => [name, { roles: [] }] as const)),
)
const SERVICES = named(withoutSecrets(fields({ roles: TEXTS })))
const FILE = fields({
  services: v.optional(
    v.lazy((services) => (Array.isArray(services) ? SERVICE_NAMES : SERVICES)),
    [],
  ),
  roles: named(withoutSecrets(fields({ read: PATTERNS, write: PATTERNS, readwrite: PATTERNS }))),
  users: named(withoutSecrets(TEXTS)),
})

/** @throws Error with one sentence, which goes behind the name of the file. */
export function parseAccessFile(text: string): AccessJson {
  const document = readTextYaml(text)
  // With --prune, a file that was cut to nothing would remove everybody.
  if (document === null) throw new Error('it is empty')
  const file = parseWith(withoutSecrets(FILE), document)
  const services = [...file.services].map(([name, { roles }]) => serviceAccess(name, roles))
  const roles = [...file.roles].map(([role, { read, write, readwrite }]) => ({
    role,
    read: [...read, ...readwrite],
    write: [...write, ...readwrite],
  }))
  const users = [...file.users].map(([user, roles]) => ({ user, roles }))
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
function patternsOf(path: string): readonly string[] {
  if (!path.startsWith('/') || /\/\/|\/\.\.?(\/|$)|\*./s.test(path))
    throw new Error('a path begins with "/", has no empty, "." or ".." names, and may have "*" only at its end')
  if (path.endsWith('*')) return [path]
  const directory = path.replace(/\/$/, '')
  return directory === '' ? ['/*'] : [directory, `${directory}/*`]
}

function refuseTwice(what: string, names: readonly string[]): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new Error(`the ${what} "${name}" is there twice`)
    seen.add(name)
  }
}

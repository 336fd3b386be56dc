/**
 * Parses an access file, which lists services, roles and users in YAML or JSON, and defines the permissions of a service.
 *
 * Error messages name the location of a problem but never quote a value, because the value may be a misplaced secret.
 */

import * as v from 'valibot'
import type { AccessJson } from '../../../src/api.ts'
import { parseWith } from '../../../src/platform/schema.ts'
import { convertWith, nameMap, objectOf, readYamlAsStrings } from '../../../src/platform/yaml-schema.ts'
import { permissionPatterns } from '../../../src/rollout/records.ts'
import { serviceUsername } from '../config/group-name.ts'

const SERVICE_NAME = /^(?=.{1,100}$)[A-Za-z0-9][\w.-]*(\/[A-Za-z0-9][\w.-]*)*$/
const SECRET_FIELD_NAME = /passw|token|secret/i

/**
 * Returns the user and role with which a service can register itself, discover others, read its configuration and join its rollout group.
 * @throws RangeError
 */
export function serviceAccess(name: string, moreRoles: readonly string[] = []): AccessJson {
  if (!SERVICE_NAME.test(name) || name === 'root')
    throw new RangeError(
      `cannot name a service "${name}": expected up to 100 letters, digits, dots, dashes, _ and slashes, and not root`,
    )
  const user = serviceUsername(name)
  const role = `service:${user}`
  const settings = [...patternsOf(`/config/${name}`), profilesPattern(name)]
  const read = [...patternsOf('/services'), ...settings, ...permissionPatterns(user)]
  const write = [...patternsOf(`/services/${name}`), ...permissionPatterns(user)]
  return { users: [{ user, roles: [role, ...moreRoles] }], roles: [{ role, read, write }] }
}

/** Spring Cloud Consul reads a profile's settings from `NAME,PROFILE`. No service has a comma in its name, so these are the service's own. */
export function profilesPattern(name: string): string {
  return `/config/${name},*`
}

const STRING_LIST = v.nullish(v.array(v.string(), 'expected a list, such as [a, b]'), [])
const NO_SECRETS = v.check(
  (value: unknown) => !(value instanceof Map && [...value.keys()].some((name) => SECRET_FIELD_NAME.test(String(name)))),
  'an access file holds no secrets; use muster token add, or muster user passwd',
)
const PATTERNS = v.pipe(
  STRING_LIST,
  convertWith((paths: string[]) => paths.flatMap(patternsOf)),
)

function withoutSecrets<T>(schema: v.GenericSchema<unknown, T>) {
  return v.pipe(v.unknown(), NO_SECRETS, schema)
}

const SERVICE_FORM = 'expected services as in [billing, shop: {roles: [payments]}]'

/** Adds an example to the refusal of anything but a mapping. */
function inServiceForm<T>(schema: v.GenericSchema<unknown, T>) {
  const isMapping = v.check((value: unknown) => value === null || value instanceof Map, SERVICE_FORM)
  return v.pipe(v.unknown(), isMapping, schema)
}

const SERVICE_MAP = inServiceForm(nameMap(withoutSecrets(inServiceForm(objectOf({ roles: STRING_LIST })))))
/** An entry is a name, or a name with its roles. */
const SERVICE_LIST = v.pipe(
  v.array(
    v.pipe(
      v.unknown(),
      v.transform((entry): unknown => (typeof entry === 'string' ? new Map([[entry, null]]) : entry)),
      // With more, a field that lacks its indentation would become a service.
      v.check((entry) => entry instanceof Map && entry.size === 1, SERVICE_FORM),
      SERVICE_MAP,
    ),
  ),
  v.transform((entries) => entries.flatMap((entry) => [...entry])),
)
const ACCESS_FILE_SCHEMA = objectOf({
  services: v.optional(
    v.lazy((services) => (Array.isArray(services) ? SERVICE_LIST : SERVICE_MAP)),
    [],
  ),
  roles: nameMap(withoutSecrets(objectOf({ read: PATTERNS, write: PATTERNS, readwrite: PATTERNS }))),
  users: nameMap(withoutSecrets(STRING_LIST)),
})

/** @throws Error with a one-sentence message, to be printed after the file name. */
export function parseAccessFile(text: string): AccessJson {
  const document = readYamlAsStrings(text)
  // With --prune, an accidentally emptied file would remove all users and roles.
  if (document === null) throw new Error('it is empty')
  const file = parseWith(withoutSecrets(ACCESS_FILE_SCHEMA), document)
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
  rejectDuplicates(
    'user or service',
    all.users.map(({ user }) => user),
  )
  rejectDuplicates(
    'role',
    all.roles.map(({ role }) => role),
  )
  return all
}

/** A path covers itself and everything below it. A path that ends in `*` is a prefix, as in the v2 API. */
function patternsOf(path: string): readonly string[] {
  if (!path.startsWith('/') || /\/\/|\/\.\.?(\/|$)|\*./s.test(path))
    throw new Error('a path begins with "/", has no empty, "." or ".." names, and may have "*" only at its end')
  if (path.endsWith('*')) return [path]
  const directory = path.replace(/\/$/, '')
  return directory === '' ? ['/*'] : [directory, `${directory}/*`]
}

function rejectDuplicates(kind: string, names: readonly string[]): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw new Error(`the ${kind} "${name}" is there twice`)
    seen.add(name)
  }
}

/**
 * What is stored below a prefix, as a nested file that `source.ts` reads back to the same keys.
 *
 * Owns: that it does: the text is read back before it is handed out. Keys with a TTL are left out.
 */
import { stringify as toToml } from 'smol-toml'
import { stringify as toYaml } from 'yaml'
import { Entries } from './entries.ts'
import { ConfigError, LineError } from './errors.ts'
import { readKeys } from './source.ts'
import type { Stored } from './stored.ts'

export const WRITTEN_FORMATS = ['yaml', 'json', 'toml'] as const
export type WrittenFormat = (typeof WRITTEN_FORMATS)[number]

/** Without a prototype, so that `__proto__` is a name like any other. */
interface Branch {
  [name: string]: Branch | string
}

/** For each format the ways to write it, the most readable first. */
const WRITERS: Readonly<Record<WrittenFormat, readonly ((top: Branch) => string)[]>> = {
  json: [(top) => `${JSON.stringify(top, undefined, 2)}\n`],
  toml: [(top) => toToml(top)],
  yaml: [
    (top) => toYaml(top, { compat: 'yaml-1.1', lineWidth: 0 }),
    (top) => toYaml(top, { defaultStringType: 'QUOTE_DOUBLE', doubleQuotedAsJSON: true, lineWidth: 0 }),
  ],
}

/** @throws ConfigError */
export function writeKeys(prefix: string, { keys }: Stored, format: WrittenFormat): string {
  const from = prefix === '/' ? 0 : prefix.length
  const lasting = new Map(
    [...keys].filter(([, { expires }]) => !expires).map(([key, { value }]) => [key.slice(from), value]),
  )
  const branches = new Map<string, Branch>([['', Object.create(null)]])
  for (const [path, value] of lasting) {
    const slash = path.lastIndexOf('/')
    if (value === undefined) branches.set(path, Object.create(null))
    const parent = branches.get(path.slice(0, slash)) as Branch
    parent[path.slice(slash + 1)] = value ?? (branches.get(path) as Branch)
  }
  for (const write of WRITERS[format]) {
    const text = write(branches.get('') as Branch)
    if (readsBack(text, format, lasting)) return text
  }
  throw new ConfigError(
    'MUSTER_CONFIG_MISFIT',
    `${prefix} cannot be written as ${format} without loss; try another format, or none`,
  )
}

function readsBack(text: string, format: WrittenFormat, values: ReadonlyMap<string, string | undefined>): boolean {
  try {
    const read = readKeys(text.replace(/^\ufeff/, '').replaceAll('\r\n', '\n'), format)
    if (!(read instanceof Entries) || read.all.size !== values.size) return false
    return [...read.all].every(([path, { value }]) => values.has(path) && values.get(path) === value)
  } catch (error) {
    if (error instanceof LineError) return false
    throw error
  }
}

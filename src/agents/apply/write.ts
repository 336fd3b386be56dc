/**
 * Writes a document as a file that `source.ts` parses back to the same document.
 *
 * The text is parsed again before it is returned, to verify that.
 */
import { jsonOf } from '../../document/json.ts'
import { type DocumentNode, isCollection } from '../../document/node.ts'
import { formatScalar, type TypedFormat } from '../../document/scalars.ts'
import type { EnvDialect } from './env.ts'
import { ConfigError, LineError } from './errors.ts'
import { type FileFormat, readText } from './source.ts'
import { writeEnv } from './write-env.ts'
import { writeYaml } from './write-yaml.ts'

export type ExportFormat = FileFormat | EnvDialect

/** The writers to try for each format, the most readable first. */
const WRITERS: Readonly<Record<Exclude<ExportFormat, 'yaml'>, readonly ((top: DocumentNode) => string)[]>> = {
  // When indented like the console's export, some documents would be mistaken for one.
  json: [(top) => `${jsonOf(top, '\n')}\n`, (top) => `${jsonOf(top)}\n`],
  toml: [(top) => tomlTable(top, []).trimStart()],
  env: [(top) => writeEnv(top, 'env')],
  dotenv: [(top) => writeEnv(top, 'dotenv')],
  shell: [(top) => writeEnv(top, 'shell')],
  properties: [
    ({ children }) =>
      children
        .map(
          ({ name, text }) =>
            `${escapeProperty(name).replace(/[ =:#!]/g, '\\$&')}=${escapeProperty(text).replace(/^ /, '\\ ')}\n`,
        )
        .join(''),
  ],
}

/** Returns the file's text in parts, since joining them would copy it. @throws ConfigError */
export function writeDocument(prefix: string, document: DocumentNode, format: ExportFormat): readonly string[] {
  const nested = isTyped(format) ? undefined : document.children.find(isCollection)
  if (nested !== undefined)
    throw new ConfigError(
      'MUSTER_CONFIG_MISFIT',
      `"${nested.name}" in ${prefix} is a ${nested.type}, and ${format} has only values; try --format yaml`,
    )
  const parts = writeVerified(document, format)
  if (parts !== undefined) return parts
  throw new ConfigError(
    'MUSTER_CONFIG_MISFIT',
    `${prefix} cannot be written as ${format} without loss; try another format, or none`,
  )
}

/** Returns undefined if no writer's text is read back as the same document. */
function writeVerified(document: DocumentNode, format: ExportFormat): readonly string[] | undefined {
  if (format === 'yaml') return writeYaml(document, (text, part) => roundTrips(text, format, part))
  for (const write of WRITERS[format]) {
    const text = write(document)
    if (roundTrips(text, format, document)) return [text]
  }
  return undefined
}

function isTyped(format: ExportFormat): format is TypedFormat {
  return format === 'yaml' || format === 'json' || format === 'toml'
}

function roundTrips(text: string, format: ExportFormat, document: DocumentNode): boolean {
  const typed = isTyped(format) ? format : undefined
  const isSame = (ours: DocumentNode, read: DocumentNode): boolean => {
    const { type, text } = isCollection(ours) ? ours : formatScalar(ours, typed)
    if (type !== read.type || text !== read.text || ours.children.length !== read.children.length) return false
    return ours.children.every((child, at) => {
      const other = read.children[at] as DocumentNode
      return (type === 'list' || child.name === other.name) && isSame(child, other)
    })
  }
  try {
    const read = readText(text.replace(/^\ufeff/, ''), { format })
    return !text.includes('\0') && 'type' in read && isSame(document, read)
  } catch (error) {
    if (error instanceof LineError) return false
    throw error
  }
}

/**
 * Written by hand, because the library would reformat numbers and move tables to the end. Here a table that is followed by a value is
 * written inline.
 */
function tomlTable({ children }: DocumentNode, parentNames: readonly string[]): string {
  const isTable = ({ type }: DocumentNode): boolean => type === 'map'
  const isSection = (node: DocumentNode): boolean =>
    isTable(node) || (node.children.length > 0 && node.children.every(isTable))
  const lastValue = children.findLastIndex((child) => !isSection(child))
  const parts = children.map((child, at) => {
    if (at <= lastValue) return `${tomlPair(child)}\n`
    const names = [...parentNames, tomlName(child.name)]
    if (isTable(child)) return `\n[${names.join('.')}]\n${tomlTable(child, names)}`
    return child.children.map((item) => `\n[[${names.join('.')}]]\n${tomlTable(item, names)}`).join('')
  })
  return parts.join('')
}

function tomlPair(node: DocumentNode): string {
  return `${tomlName(node.name)} = ${tomlValue(node)}`
}

function tomlValue(node: DocumentNode): string {
  if (node.type === 'list') return `[${node.children.map(tomlValue).join(', ')}]`
  if (node.type === 'map') return `{${node.children.map(tomlPair).join(', ')}}`
  const { type, text } = formatScalar(node, 'toml')
  return type === 'text' ? tomlString(text) : text
}

function tomlName(name: string): string {
  return /^[\w-]+$/.test(name) ? name : tomlString(name)
}

function tomlString(text: string): string {
  return JSON.stringify(text).replaceAll('\x7f', '\\u007f')
}

/** Escapes to ASCII, which Java reads the same in every encoding. */
function escapeProperty(text: string): string {
  return text
    .replaceAll('\\', '\\\\')
    .replaceAll('\n', '\\n')
    .replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

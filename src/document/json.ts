/** Converts a document to JSON text and to JavaScript values. */
import { type DocumentNode, isCollection } from './node.ts'
import { formatScalar, scalarValue } from './scalars.ts'

/** An integer that a `number` cannot hold exactly is a `bigint`. */
export type DocumentValue =
  string | number | bigint | boolean | null | DocumentValue[] | { [name: string]: DocumentValue }

export function valueOfDocument(node: DocumentNode): DocumentValue {
  if (node.type === 'list') return node.children.map(valueOfDocument)
  if (node.type === 'map') return Object.fromEntries(node.children.map((child) => [child.name, valueOfDocument(child)]))
  const value = scalarValue(node)
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value
}

/**
 * Serializes by hand, because `JSON.stringify` would move numeric names to the front. @param margin A line feed and the indentation; empty
 * for one line.
 */
export function jsonOf(node: DocumentNode, margin = ''): string {
  if (!isCollection(node)) {
    const { type, text } = formatScalar(node, 'json')
    return type === 'text' ? JSON.stringify(text) : text
  }
  const inner = margin && `${margin}  `
  const label = (name: string): string => (node.type === 'map' ? `${JSON.stringify(name)}:${margin && ' '}` : '')
  const body = node.children.map((child) => inner + label(child.name) + jsonOf(child, inner)).join(',')
  return node.type === 'map' ? `{${body}${body && margin}}` : `[${body}${body && margin}]`
}

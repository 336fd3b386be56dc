/**
 * Prints the result of a key command in etcdctl's formats: `simple`, `extended`, or `json` as Go marshals it.
 */
import type { EventJson, NodeJson } from '../../../src/client/keys/node.ts'
import { printable } from '../../../src/platform/printable.ts'
import { print } from '../cli/output.ts'

/** Go escapes these characters to be safe in HTML and JavaScript. It also has no short escapes for backspace and form feed. */
const ESCAPED = /[<>&\u2028\u2029]|\\[bf]/g
const SHORT_FORMS: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c' }

/** Prints a watch event or a response. @param index The `X-Etcd-Index` header of the response. */
export function printEvent(event: EventJson, index: number, format = 'simple'): void {
  if (format === 'simple') print(event.action === 'delete' ? formatPrevValue(event) : (event.node.value ?? ''))
  else if (format === 'extended') print(formatExtended(event, index))
  else print(eventJson(event))
}

/** An event as Go marshals it, on one line. */
function eventJson({ action, node, prevNode }: EventJson): string {
  return `{"action":${goJsonString(action)},"node":${nodeJson(node)},"prevNode":${prevNode === undefined ? 'null' : nodeJson(prevNode)}}`
}

function formatPrevValue({ prevNode }: EventJson): string {
  return `PrevNode.Value: ${prevNode?.value ?? ''}`
}

function formatExtended(event: EventJson, index: number): string {
  const { action, node, prevNode } = event
  const lines = [
    `Key: ${printable(node.key ?? '')}`,
    `Created-Index: ${node.createdIndex ?? 0}`,
    `Modified-Index: ${node.modifiedIndex ?? 0}`,
  ]
  if (prevNode !== undefined) lines.push(formatPrevValue(event))
  lines.push(`TTL: ${node.ttl ?? 0}`, `Index: ${index}`)
  if (action !== 'delete') lines.push('', node.value ?? '')
  return lines.join('\n')
}

function nodeJson(node: NodeJson): string {
  const fields = [`"key":${goJsonString(node.key ?? '')}`]
  if (node.dir === true) fields.push('"dir":true')
  fields.push(`"value":${goJsonString(node.value ?? '')}`)
  fields.push(`"nodes":${node.nodes === undefined ? 'null' : `[${node.nodes.map(nodeJson).join(',')}]`}`)
  fields.push(`"createdIndex":${node.createdIndex ?? 0}`, `"modifiedIndex":${node.modifiedIndex ?? 0}`)
  if (node.expiration !== undefined) fields.push(`"expiration":${goJsonString(node.expiration)}`)
  if (node.ttl !== undefined && node.ttl !== 0) fields.push(`"ttl":${node.ttl}`)
  return `{${fields.join(',')}}`
}

function goJsonString(value: string): string {
  return JSON.stringify(value).replace(ESCAPED, (found, at: number, json: string) => {
    if (found.length === 1) return `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`
    return isEscaped(json, at) ? found : (SHORT_FORMS[found] as string)
  })
}

/** Whether the backslash at `at` is itself escaped, that is, preceded by an odd number of backslashes. */
function isEscaped(json: string, at: number): boolean {
  let backslashCount = 0
  while (json[at - 1 - backslashCount] === '\\') backslashCount += 1
  return backslashCount % 2 === 1
}

/**
 * Loads the operations of docs/openapi.yaml, and reports where a request or its response deviates from them.
 *
 * The document allows objects to gain fields, as clients must. Here, an undocumented field counts as a violation. Contains no assertions.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parse } from 'yaml'
import { ROOT } from './child.ts'
import type { Exchange } from './page-requests.ts'

export interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>
  readonly enum?: readonly unknown[]
}

type Content = Readonly<Record<string, { readonly schema: Schema }>>

interface Described {
  readonly parameters?: readonly { readonly name: string; readonly in: string }[]
  readonly requestBody?: { readonly content: Content }
  readonly responses: Readonly<Record<string, { readonly content?: Content; readonly headers?: object }>>
}

export interface Operation extends Described {
  /** As in `GET /v2/keys/{key}`. */
  readonly name: string
  readonly method: string
  readonly path: string
  /** The names of its query parameters. */
  readonly query: readonly string[]
}

interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

const WRITTEN: unknown = parse(readFileSync(join(ROOT, 'docs/openapi.yaml'), 'utf8'))

/** Follows every reference but those to schemas, which can be circular, and closes each object. */
function resolved(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(resolved)
  if ('$ref' in value) {
    const steps = String(value.$ref).split('/').slice(1)
    if (steps[1] === 'schemas') return { $ref: steps[2] }
    return resolved(steps.reduce((at, step) => (at as Record<string, unknown>)[step], WRITTEN))
  }
  const fields = Object.fromEntries(Object.entries(value).map(([name, each]) => [name, resolved(each)]))
  return 'properties' in value ? { additionalProperties: false, ...fields } : fields
}

const { paths, components } = resolved(WRITTEN) as Document
export const SCHEMAS = components.schemas

export const OPERATIONS: readonly Operation[] = Object.entries(paths).flatMap(([path, { parameters, ...methods }]) =>
  Object.entries(methods).map(([verb, described]) => {
    const all = [...((parameters as Described['parameters']) ?? []), ...(described.parameters ?? [])]
    const query = all.filter((each) => each.in === 'query').map(({ name }) => name)
    const method = verb.toUpperCase()
    return { ...described, name: `${method} ${path}`, method, path, query }
  }),
)

const ajv = new Ajv2020({ allowUnionTypes: true, validateFormats: false })
for (const [name, schema] of Object.entries(SCHEMAS)) ajv.addSchema(schema, name)

/** A path without a parameter wins over one with. */
export function operationOf({ method, url }: Pick<Exchange, 'method' | 'url'>): Operation | undefined {
  const fits = ({ path }: Operation): boolean =>
    new RegExp(`^${path.replace('{key}', '.*').replace(/\{\w+\}/, '[^/]+')}$`).test(url.pathname)
  const candidates = OPERATIONS.filter((each) => each.method === method && fits(each))
  return candidates.find(({ path }) => !path.includes('{')) ?? candidates[0]
}

/** A sentence for each thing that the document does not allow. */
export function faultsOf(exchange: Exchange): readonly string[] {
  const operation = operationOf(exchange)
  const faults =
    operation === undefined
      ? ['no such operation']
      : [...requestFaults(operation, exchange), ...answerFaults(operation, exchange)]
  return faults.map((fault) => `${exchange.method} ${exchange.url.pathname} (${exchange.status}): ${fault}`)
}

function requestFaults({ path, query, requestBody }: Operation, { url, sent }: Exchange): readonly string[] {
  const json = requestBody?.content['application/json']
  const takesForm = path.endsWith('/{key}')
  const faults = [...url.searchParams.keys()].filter((name) => !query.includes(name))
  for (const text of sent) {
    const [, field] = /^(\w+)=/.exec(text) ?? []
    if (json !== undefined) return [...faults, ...schemaFaults(json.schema, JSON.parse(text))]
    // JSON in place of a form is the mistake that the page warns of.
    if (!takesForm || (field !== undefined && !query.includes(field))) faults.push(text)
  }
  return faults.map((name) => `${name} is not described`)
}

function answerFaults({ responses }: Operation, { method, status, headers, body }: Exchange): readonly string[] {
  const described = responses[status]
  if (described === undefined) return ['the status is not described']
  const missing = Object.keys(described.headers ?? {}).filter((name) => !headers.has(name))
  if (missing.length > 0) return [`the headers ${missing} are missing`]
  if (described.content === undefined) return body === '' || method === 'HEAD' ? [] : ['the body is not described']
  const [type = ''] = (headers.get('Content-Type') ?? '').split(';')
  const schema = described.content[type]?.schema
  if (schema === undefined) return [`the type ${type} is not described`]
  if (!body.startsWith('{') && !type.endsWith('json')) return schemaFaults(schema, body)
  const texts = /^\{.*\}\n\{/.test(body) ? body.trim().split('\n') : [body]
  return texts.flatMap((text) => schemaFaults(schema, JSON.parse(text)))
}

function schemaFaults(schema: Schema, value: unknown): readonly string[] {
  if (ajv.validate(schema, value)) return []
  return (ajv.errors ?? []).map(({ instancePath, message, params }) => {
    return `${instancePath} ${message} ${JSON.stringify(params)}`
  })
}

/** Makes the marked parts of `docs/openapi.yaml` from the schemas of routes. `npm run fix` runs it; a test fails when they are stale. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SchemaObject } from 'ajv'
import type { FastifySchema } from 'fastify'
import { stringify } from 'yaml'
import { registeredRoutes } from './routes.ts'

const FILE = join(import.meta.dirname, '..', 'docs', 'openapi.yaml')

export async function renderOpenApi(): Promise<string> {
  const paths: Record<string, object> = {}
  const schemas: Record<string, object> = {}
  for (const { url, method, schema } of await registeredRoutes()) {
    if (schema === undefined) continue
    const path = url.replace(/:(\w+)/g, '{$1}')
    paths[path] = { ...paths[path], [String(method).toLowerCase()]: published(operationOf(schema), schemas) }
  }
  const marked = /^( +)(# Begin of generated (paths|schemas).*\n)[\s\S]*?(?=^ +# End of generated)/gm
  return readFileSync(FILE, 'utf8').replace(marked, (_, indent, mark, part) => {
    return (mark + stringify(part === 'paths' ? paths : schemas, { lineWidth: 0 })).replace(/^(?=.)/gm, indent)
  })
}

function operationOf({ tags, operationId, summary, params, querystring, body, response }: FastifySchema): object {
  const parameters = [
    ...parametersOf('path', params as SchemaObject),
    ...parametersOf('query', querystring as SchemaObject),
  ]
  const requestBody = body && { required: true, content: { 'application/json': { schema: body } } }
  return { tags, operationId, summary, ...(parameters.length > 0 && { parameters }), requestBody, responses: response }
}

function parametersOf(place: 'path' | 'query', { properties = {}, required = [] }: SchemaObject = {}): object[] {
  return Object.entries<SchemaObject>(properties).map(([name, { description, ...schema }]) => {
    return { name, in: place, required: place === 'path' || required.includes(name) || undefined, description, schema }
  })
}

/** Moves schemas with a title to `named`, and drops what only our validator reads. */
function published(value: unknown, named: Record<string, object>): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map((each) => published(each, named))
  const { title, $comment, discriminator, ...rest } = value as SchemaObject
  const kept = Object.entries(rest).filter(([, each]) => each !== 'utf-8' && each !== Number.MAX_SAFE_INTEGER)
  const fields = Object.fromEntries(kept.map(([name, each]) => [name, published(each, named)]))
  if (title === undefined) return fields
  named[title] = fields
  return { $ref: `#/components/schemas/${title}` }
}

if (import.meta.main) writeFileSync(FILE, await renderOpenApi())

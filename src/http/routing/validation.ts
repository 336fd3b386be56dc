/** Checks queries and bodies against the schemas of their routes, and says in plain words what is wrong. */

import { parse } from 'node:querystring'
import { Ajv, type ErrorObject, type Options, type SchemaObject, type ValidateFunction } from 'ajv'
import type { FastifySchemaCompiler } from 'fastify'
import { Rejection } from './errors.ts'

const OPTIONS: Options = {
  discriminator: true,
  allowUnionTypes: true,
  useDefaults: true,
  formats: { 'utf-8': (text) => text.isWellFormed() },
  // Lengths are counted as the store counts them.
  unicode: false,
  // Errors then have their schema, which `describe` quotes.
  verbose: true,
  // The tests check the schemas themselves, as a part of docs/openapi.yaml.
  meta: false,
  validateSchema: false,
  logger: false,
}

/** fastify's own parser leaves a value undecoded if one escape is no UTF-8, so it would name another key than a path does. */
export function parseQuery(text: string): Record<string, unknown> {
  return parse(text, '&', '=', { maxKeys: 0 })
}

export const compileValidator: FastifySchemaCompiler<SchemaObject> = ({ schema, httpPart }) =>
  validatorOf(schema, httpPart === 'querystring')

/** A schema is compiled at its first request. */
export function validatorOf(schema: SchemaObject, isQuery: boolean): ReturnType<typeof compileValidator> {
  let validate: ValidateFunction | undefined
  return (data) => {
    validate ??= new Ajv({ ...OPTIONS, coerceTypes: isQuery && 'array' }).compile(schema)
    if (isQuery) keepLast(data, schema)
    if (validate(data)) return true
    return {
      error: new Rejection(
        'invalid',
        describe(validate.errors?.[0] as ErrorObject, isQuery ? 'the query' : 'the body'),
      ),
    }
  }
}

/** Of a repeated parameter that is no list, the last counts. */
function keepLast(query: Record<string, unknown>, { properties }: SchemaObject): void {
  for (const [name, value] of Object.entries(query)) {
    if (Array.isArray(value) && properties[name]?.type !== 'array') query[name] = value.at(-1)
  }
}

/** As in `changes[1]: "value" must be a string, in quotes`. */
function describe(error: ErrorObject, whole: string): string {
  const steps = error.instancePath
    .replace(/\/(\d+)/g, '[$1]')
    .split('/')
    .slice(1)
  const fault = error.parentSchema?.['type'] === 'object' ? objectFault(error) : fieldFault(error, steps.pop() ?? '')
  return `${steps.join('.') || whole}: ${fault}`
}

function objectFault({ keyword, params, parentSchema = {}, data, message = '' }: ErrorObject): string {
  if (keyword === 'type') return 'expected an object'
  if (keyword === 'discriminator') return `"${params['tag']}" must be ${parentSchema['$comment']}`
  // Before a missing field, which may only be misspelt.
  const known = Object.keys(parentSchema['properties'])
  const unknown = Object.keys(data as object).find((name) => !known.includes(name))
  if (unknown !== undefined) return `unknown field "${unknown.slice(0, 40)}"; expected ${known.join(', ')}`
  return keyword === 'required' ? `"${params['missingProperty']}" is missing` : message
}

function fieldFault(
  { keyword, params: { limit }, parentSchema = {}, data, message }: ErrorObject,
  name: string,
): string {
  const { type, minimum, maximum, $comment } = parentSchema
  if (type === 'integer') {
    return `"${name}" must be a whole number from ${minimum} ${maximum < Number.MAX_SAFE_INTEGER ? `to ${maximum}` : 'on'}`
  }
  if (keyword === 'type') return `"${name}" must be ${TYPE_NAMES[[type].flat()[0]] ?? `a ${type}`}`
  if (keyword === 'format') return `"${name}" has half of a surrogate pair`
  if (keyword === 'maxLength') return `"${name}" is too long: at most ${limit} characters are allowed`
  if (keyword === 'maxItems') return `${(data as unknown[]).length} ${name} are too many: at most ${limit} are allowed`
  return `"${name}" ${$comment ?? message}`
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a string, in quotes',
  boolean: 'true or false',
  array: 'an array',
}

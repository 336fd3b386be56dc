/** Validates queries and bodies against the schemas of their routes, and produces readable error messages. */

import { parse } from 'node:querystring'
import { Ajv, type ErrorObject, type Options, type SchemaObject, type ValidateFunction } from 'ajv'
import type { FastifySchemaCompiler } from 'fastify'
import { Rejection } from './errors.ts'

const OPTIONS: Options = {
  discriminator: true,
  allowUnionTypes: true,
  useDefaults: true,
  formats: { 'utf-8': (text) => text.isWellFormed() },
  // Count string lengths in UTF-16 code units, as the store does.
  unicode: false,
  // Errors then include their schema, which `describeError` uses.
  verbose: true,
  // The tests check the schemas themselves, as a part of docs/openapi.yaml.
  meta: false,
  validateSchema: false,
  logger: false,
}

/**
 * Replaces fastify's parser, which leaves a value undecoded if one escape is not valid UTF-8. The same text would then name different keys
 * in a query and in a path.
 */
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
        describeError(validate.errors?.[0] as ErrorObject, isQuery ? 'the query' : 'the body'),
      ),
    }
  }
}

/** If a parameter that is not an array is repeated, keeps its last value. */
function keepLast(query: Record<string, unknown>, { properties }: SchemaObject): void {
  for (const [name, value] of Object.entries(query)) {
    if (Array.isArray(value) && properties[name]?.type !== 'array') query[name] = value.at(-1)
  }
}

/** Formats an error such as `changes[1]: "value" must be a string, in quotes`. */
function describeError(error: ErrorObject, rootName: string): string {
  const segments = error.instancePath
    .replace(/\/(\d+)/g, '[$1]')
    .split('/')
    .slice(1)
  const fault =
    error.parentSchema?.['type'] === 'object'
      ? describeObjectError(error)
      : describeFieldError(error, segments.pop() ?? '')
  return `${segments.join('.') || rootName}: ${fault}`
}

function describeObjectError({ keyword, params, parentSchema = {}, data, message = '' }: ErrorObject): string {
  if (keyword === 'type') return 'expected an object'
  if (keyword === 'discriminator') return `"${params['tag']}" must be ${parentSchema['$comment']}`
  // Report an unknown field before a missing one, since it may be a misspelling of the missing field.
  const known = Object.keys(parentSchema['properties'])
  const unknown = Object.keys(data as object).find((name) => !known.includes(name))
  if (unknown !== undefined) return `unknown field "${unknown.slice(0, 40)}"; expected ${known.join(', ')}`
  return keyword === 'required' ? `"${params['missingProperty']}" is missing` : message
}

function describeFieldError(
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

/** Validates parsed external data against a valibot schema. Error messages give the path and never the value, which may be a secret. */
import * as v from 'valibot'

const NAME_CHARS_MAX = 80
const TYPE_NAMES: Readonly<Record<string, string>> = { Array: 'list', Object: 'map' }

/** @param rootName The name of the whole value in messages. @throws RangeError such as `services[0].port: expected a number`. */
export function parseWith<T>(schema: v.GenericSchema<unknown, T>, value: unknown, rootName = ''): T {
  const result = v.safeParse(schema, value, { abortEarly: true, message: describeIssue })
  if (result.success) return result.output
  const [{ path = [], message }] = result.issues
  const segments = path.map(({ key }) =>
    typeof key === 'number' ? `[${key}]` : `.${String(key).slice(0, NAME_CHARS_MAX)}`,
  )
  throw new RangeError(`${rootName}${segments.join('')}: ${message}`.replace(/^(\.|: )/, ''))
}

/** Returns undefined if the text is not JSON, or does not match the schema. */
export function tryParseJson<T>(schema: v.GenericSchema<unknown, T>, text: unknown): T | undefined {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), text, { abortEarly: true })
  return result.success ? result.output : undefined
}

function describeIssue({ kind, input, expected }: v.BaseIssue<unknown>): string {
  if (input === undefined) return 'it is missing'
  if (kind !== 'schema' || expected === null) return 'it is not valid'
  return expected.includes('"') ? `expected one of ${expected}` : `expected a ${TYPE_NAMES[expected] ?? expected}`
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** valibot's own objects accept arrays. */
export const RECORD = v.custom<Readonly<Record<string, unknown>>>(isRecord, 'expected a map')
export const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

/** Reports an unknown field before a missing one, since the unknown field is usually a misspelling of the missing one. */
export function strictObject<Entries extends v.ObjectEntries>(entries: Entries) {
  const known = Object.keys(entries)
  const unknownIn = (record: object): string | undefined => Object.keys(record).find((name) => !known.includes(name))
  return v.pipe(
    RECORD,
    v.check(
      (record) => unknownIn(record) === undefined,
      ({ input }) => `unknown field "${unknownIn(input)?.slice(0, NAME_CHARS_MAX)}"; expected ${known.join(', ')}`,
    ),
    v.object(entries),
  )
}

/** valibot's `record` drops the keys `constructor` and `prototype`, which users may give. */
export function recordOf<T>(key: v.GenericSchema<string>, value: v.GenericSchema<unknown, T>) {
  return v.pipe(
    RECORD,
    v.transform((record) => new Map(Object.entries(record))),
    v.map(key, value),
    v.transform((map): Readonly<Record<string, T>> => Object.fromEntries(map)),
  )
}

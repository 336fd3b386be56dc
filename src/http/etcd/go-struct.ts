/** Schemas that decode JSON as etcd's Go code does: field names are case-insensitive, and null counts as a missing value. */
import * as v from 'valibot'
import { RECORD } from '../../platform/schema.ts'

/** @param entries The fields, with their names in lower case. */
export function goStruct<Entries extends v.ObjectEntries>(entries: Entries) {
  return v.pipe(
    v.nullish(RECORD, {}),
    v.transform((body) => Object.fromEntries(Object.entries(body).map(([name, value]) => [name.toLowerCase(), value]))),
    v.object(entries),
  )
}

export const GO_STRING = v.pipe(
  v.nullish(v.string(), ''),
  v.transform((text) => text.toWellFormed()),
)
export const GO_STRINGS = v.nullish(v.array(GO_STRING), null)

/** Bodies as etcd decodes them: names of fields count in any case, and null stands for a value that is missing. */
import * as v from 'valibot'
import { RECORD } from '../../platform/schema.ts'

/** @param entries With names in lower case. */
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

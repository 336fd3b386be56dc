/** YAML that an operator wrote, read against a schema. Scalars stay text: a member or a user may be called 007 or no. */
import * as v from 'valibot'
import { closedObject } from '../../../src/platform/schema.ts'
import { readYaml, type YamlOptions } from '../../../src/platform/yaml-text.ts'

export const AS_TEXT: YamlOptions = { schema: 'failsafe', customTags: ['null'], merge: true }
const NO_MAP = 'expected names, each with a colon'

/** With `Map`s, which keep the order of names that are numbers. */
export function readTextYaml(text: string): unknown {
  return readYaml(text, AS_TEXT).toJS({ mapAsMap: true })
}

/** Names that the operator chose. */
export function named<T>(value: v.GenericSchema<unknown, T>) {
  return v.nullish(v.map(v.string(NO_MAP), value, NO_MAP), new Map())
}

/** A field without a value counts as missing. */
export function fields<Entries extends v.ObjectEntries>(entries: Entries) {
  const isKept = ([name, value]: [string, unknown]): boolean => value !== null || !Object.hasOwn(entries, name)
  return v.pipe(
    named(v.unknown()),
    v.transform((map) => Object.fromEntries([...map].filter(isKept))),
    closedObject(entries),
  )
}

/** A transformation whose error gets the place of the value. */
export function converted<From, To>(convert: (value: From) => To) {
  return v.rawTransform<From, To>(({ dataset, addIssue, NEVER }) => {
    try {
      return convert(dataset.value)
    } catch (error) {
      addIssue({ message: (error as Error).message })
      return NEVER
    }
  })
}

/**
 * Helpers for validating operator-written YAML against a schema. Scalars stay strings, because a member or a user may be called `007` or
 * `no`.
 */
import * as v from 'valibot'
import { strictObject } from './schema.ts'
import { readYaml, type YamlOptions } from './yaml-text.ts'

export const STRING_SCALAR_OPTIONS: YamlOptions = { schema: 'failsafe', customTags: ['null'], merge: true }
const NOT_A_MAP_MESSAGE = 'expected names, each with a colon'

/** Parses mappings to `Map`s, which keep the order of numeric keys. */
export function readYamlAsStrings(text: string): unknown {
  return readYaml(text, STRING_SCALAR_OPTIONS).toJS({ mapAsMap: true })
}

/** A schema for a mapping whose keys are names chosen by the operator. */
export function nameMap<T>(value: v.GenericSchema<unknown, T>) {
  return v.nullish(v.map(v.string(NOT_A_MAP_MESSAGE), value, NOT_A_MAP_MESSAGE), new Map())
}

/** A schema for a mapping with fixed fields. A field without a value counts as missing. */
export function objectOf<Entries extends v.ObjectEntries>(entries: Entries) {
  const isKept = ([name, value]: [string, unknown]): boolean => value !== null || !Object.hasOwn(entries, name)
  return v.pipe(
    nameMap(v.unknown()),
    v.transform((map) => Object.fromEntries([...map].filter(isKept))),
    strictObject(entries),
  )
}

/** Wraps a conversion function so that its error is reported with the path of the value. */
export function convertWith<From, To>(convert: (value: From) => To) {
  return v.rawTransform<From, To>(({ dataset, addIssue, NEVER }) => {
    try {
      return convert(dataset.value)
    } catch (error) {
      addIssue({ message: (error as Error).message })
      return NEVER
    }
  })
}

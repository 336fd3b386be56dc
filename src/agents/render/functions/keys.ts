/**
 * The template functions that read keys: `get`, `getv`, `gets`, `getvs`, `exists`, `ls` and `lsdir`. They behave as in confd, including its
 * quirks, and charge the budget for each key that they examine.
 */
import { MAP_BYTES, type RenderBudget } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Struct, sortTexts, type Value } from '../template/values.ts'
import { baseOf, cleanPath, compileGlob, dirOf, literalPrefix } from './glob.ts'
import type { KeyView } from './key-view.ts'

/** The cost of each character of a pattern that has to be compiled. */
const PATTERN_CHAR_STEPS = 20
/** The cost of each character of a key that is split into segments. */
const SPLIT_CHAR_STEPS = 1 / 4

/**
 * Creates the functions for one view of the keys.
 *
 * @param missingIsEmpty `getv` and `get` return an empty value for a missing key, instead of failing.
 */
export function keyFunctions(view: KeyView, missingIsEmpty: boolean): ReadonlyMap<string, TemplateFunction> {
  const mustGet = (key: string): string => {
    const value = view.get(key) ?? (missingIsEmpty ? '' : undefined)
    if (value === undefined) throw new FunctionError(`key does not exist: ${key}`)
    return value
  }
  return new Map<string, TemplateFunction>([
    ['exists', { parameters: ['string'], run: ([key]) => view.get(String(key)) !== undefined }],
    ['get', { parameters: ['string'], run: ([key]) => pair(String(key), mustGet(String(key))) }],
    [
      'getv',
      {
        parameters: ['string'],
        rest: 'string',
        run: ([key, fallback]) => view.get(String(key)) ?? fallback ?? mustGet(String(key)),
      },
    ],
    ['gets', onPath((pattern, budget) => pairs(view, matching(view, pattern, budget), budget))],
    ['getvs', onPath((pattern, budget) => sortTexts(matching(view, pattern, budget).map(mustGet), budget))],
    ['tree', onPath((path, budget) => tree(view, cleanPath(path), budget))],
    ['ls', onPath((path, budget) => list(view, path, budget))],
    ['lsdir', onPath((path, budget) => listDirectories(view, path, budget))],
  ])
}

function onPath(run: (path: string, budget: RenderBudget) => Value): TemplateFunction {
  return { parameters: ['string'], argumentCost: 'perCharacter', run: ([path], budget) => run(String(path), budget) }
}

function pair(key: string, value: string): Struct {
  return new Struct('memkv.KVPair', { Key: key, Value: value })
}

function pairs(view: KeyView, keys: readonly string[], budget: RenderBudget): Value {
  budget.spend(2 * keys.length)
  budget.requireFreeBytes(keys.length * MAP_BYTES)
  return keys.map((key) => pair(key, view.get(key) ?? ''))
}

function matching(view: KeyView, pattern: string, budget: RenderBudget): readonly string[] {
  // Without its prefix, the pattern is the same for each directory of a range, and V8 compiles it once.
  const prefix = literalPrefix(pattern)
  const rest = pattern.slice(prefix.length)
  const test = compileGlob(rest)
  budget.spend(rest.length * PATTERN_CHAR_STEPS)
  return view.startingWith(prefix, budget).filter((key) => {
    budget.chargeScan((key.length - prefix.length) * rest.length)
    return test(key.slice(prefix.length))
  })
}

/** Returns the keys with this prefix, and charges for splitting each into segments. */
function keysToSplit(view: KeyView, prefix: string, budget: RenderBudget): readonly string[] {
  const keys = view.startingWith(prefix, budget)
  for (const key of keys) budget.spend(key.length * SPLIT_CHAR_STEPS)
  return keys
}

/** A muster extension: the keys below a path as nested maps, for `toJSON` and `toYAML`. */
function tree(view: KeyView, path: string, budget: RenderBudget): Value {
  type Branch = Map<string, Branch | string>
  const top: Branch = new Map()
  const prefix = path === '/' ? path : `${path}/`
  let branches = 0
  for (const key of keysToSplit(view, prefix, budget)) {
    const names = key.slice(prefix.length).split('/')
    const last = names.pop() as string
    let branch = top
    for (const name of names) {
      if (!(branch.get(name) instanceof Map)) {
        branches += 1
        budget.requireFreeBytes(branches * MAP_BYTES)
        branch.set(name, new Map())
      }
      branch = branch.get(name) as Branch
    }
    branch.set(last, view.get(key) ?? '')
  }
  return top
}

/** The names directly below a path. If the path is a key with a value, its own name is included. */
function list(view: KeyView, path: string, budget: RenderBudget): Value {
  const prefix = segmentsOf(path)
  const names = new Set<string>()
  for (const key of keysToSplit(view, cleanPath(path), budget)) {
    if (key === path) names.add(baseOf(key))
    else if (beginsWith(segmentsOf(dirOf(key)), prefix)) names.add(withoutPrefix(key, path).split('/')[0] ?? '')
  }
  return sortTexts([...names], budget)
}

/** The names of the directories directly below a path. */
function listDirectories(view: KeyView, path: string, budget: RenderBudget): Value {
  const prefix = segmentsOf(path)
  const names = new Set<string>()
  for (const key of keysToSplit(view, path, budget)) {
    const segments = segmentsOf(dirOf(key))
    const name = segments[prefix.length]
    if (name !== undefined && beginsWith(segments, prefix)) names.add(name)
  }
  return sortTexts([...names], budget)
}

/** Splits a path as confd does, except for the root. confd splits that into two empty names, and so finds almost nothing below it. */
function segmentsOf(path: string): readonly string[] {
  const clean = cleanPath(path)
  return clean === '/' ? [''] : clean.split('/')
}

function beginsWith(segments: readonly string[], prefix: readonly string[]): boolean {
  return prefix.every((name, at) => segments[at] === name)
}

function withoutPrefix(key: string, prefix: string): string {
  const rest = key.startsWith(prefix) ? key.slice(prefix.length) : key
  return rest.startsWith('/') ? rest.slice(1) : rest
}

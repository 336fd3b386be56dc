/**
 * What a template asks of the store: `get`, `getv`, `gets`, `getvs`, `exists`, `ls`, `lsdir`, as in confd, oddities included.
 *
 * Owns: the functions, and the price of each key that they look at. Leaves to others: where the view comes from.
 */
import { type Budget, MAP_BYTES } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { Struct, sortTexts, type Value } from '../template/values.ts'
import { baseOf, cleanPath, dirOf, globTest, literalPrefix } from './glob.ts'
import type { KeyView } from './key-view.ts'

/** For each character of a pattern that has to be compiled. */
const PATTERN_CHAR_STEPS = 20
/** For each character of a key that is cut into its names. */
const CUT_CHAR_STEPS = 1 / 4

/**
 * The functions on a view.
 *
 * @param missingIsEmpty `getv` and `get` of a key that is not there give an empty value instead of an error.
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
        run: ([key, other]) => view.get(String(key)) ?? other ?? mustGet(String(key)),
      },
    ],
    ['gets', onPath((pattern, budget) => pairs(view, matching(view, pattern, budget), budget))],
    ['getvs', onPath((pattern, budget) => sortTexts(matching(view, pattern, budget).map(mustGet), budget))],
    ['tree', onPath((path, budget) => tree(view, cleanPath(path), budget))],
    ['ls', onPath((path, budget) => list(view, path, budget))],
    ['lsdir', onPath((path, budget) => listDirectories(view, path, budget))],
  ])
}

function onPath(run: (path: string, budget: Budget) => Value): TemplateFunction {
  return { parameters: ['string'], reads: 'closely', run: ([path], budget) => run(String(path), budget) }
}

function pair(key: string, value: string): Struct {
  return new Struct('memkv.KVPair', { Key: key, Value: value })
}

function pairs(view: KeyView, keys: readonly string[], budget: Budget): Value {
  budget.spend(2 * keys.length)
  budget.need(keys.length * MAP_BYTES)
  return keys.map((key) => pair(key, view.get(key) ?? ''))
}

function matching(view: KeyView, pattern: string, budget: Budget): readonly string[] {
  // Without its prefix, the pattern is the same for each directory of a range, and V8 compiles it once.
  const prefix = literalPrefix(pattern)
  const rest = pattern.slice(prefix.length)
  const test = globTest(rest)
  budget.spend(rest.length * PATTERN_CHAR_STEPS)
  return view.startingWith(prefix, budget).filter((key) => {
    budget.scan((key.length - prefix.length) * rest.length)
    return test(key.slice(prefix.length))
  })
}

/** The keys that begin so, paid for by one who cuts each into its names. */
function keysToCut(view: KeyView, prefix: string, budget: Budget): readonly string[] {
  const keys = view.startingWith(prefix, budget)
  for (const key of keys) budget.spend(key.length * CUT_CHAR_STEPS)
  return keys
}

/** Ours: the keys below a path as maps within maps, for `toJSON` and `toYAML`. */
function tree(view: KeyView, path: string, budget: Budget): Value {
  type Branch = Map<string, Branch | string>
  const top: Branch = new Map()
  const prefix = path === '/' ? path : `${path}/`
  let branches = 0
  for (const key of keysToCut(view, prefix, budget)) {
    const names = key.slice(prefix.length).split('/')
    const last = names.pop() as string
    let branch = top
    for (const name of names) {
      if (!(branch.get(name) instanceof Map)) {
        branches += 1
        budget.need(branches * MAP_BYTES)
        branch.set(name, new Map())
      }
      branch = branch.get(name) as Branch
    }
    branch.set(last, view.get(key) ?? '')
  }
  return top
}

/** Names right below a path; of a key that has a value its own name too. */
function list(view: KeyView, path: string, budget: Budget): Value {
  const prefix = termsOf(path)
  const names = new Set<string>()
  for (const key of keysToCut(view, cleanPath(path), budget)) {
    if (key === path) names.add(baseOf(key))
    else if (beginsWith(termsOf(dirOf(key)), prefix)) names.add(withoutPrefix(key, path).split('/')[0] ?? '')
  }
  return sortTexts([...names], budget)
}

/** Names right below a path that hold others. */
function listDirectories(view: KeyView, path: string, budget: Budget): Value {
  const prefix = termsOf(path)
  const names = new Set<string>()
  for (const key of keysToCut(view, path, budget)) {
    const terms = termsOf(dirOf(key))
    const name = terms[prefix.length]
    if (name !== undefined && beginsWith(terms, prefix)) names.add(name)
  }
  return sortTexts([...names], budget)
}

/** As confd cuts a path, but for the root: confd finds two empty names there, and so next to nothing below it. */
function termsOf(path: string): readonly string[] {
  const clean = cleanPath(path)
  return clean === '/' ? [''] : clean.split('/')
}

function beginsWith(terms: readonly string[], prefix: readonly string[]): boolean {
  return prefix.every((name, at) => terms[at] === name)
}

function withoutPrefix(key: string, prefix: string): string {
  const rest = key.startsWith(prefix) ? key.slice(prefix.length) : key
  return rest.startsWith('/') ? rest.slice(1) : rest
}

/** Checks that imports follow the dependency rules of the architecture. */
import { expect, test } from 'vitest'
import { IMPORT_EXCEPTIONS, IMPORT_ROWS, type ImportRow, LEVEL_FILES, NARROWER, RAFT_ORDER } from './layout.ts'
import { type ImportOf, listFiles, type SourceFile, source, sources } from './sources.ts'

/** Whether `path` is the file, or lies in the folder, that `place` names. */
function isIn(path: string, place: string): boolean {
  return path === place || (place.endsWith('/') && path.startsWith(place))
}

function rowOf(path: string): ImportRow | undefined {
  return IMPORT_ROWS.find((row) => isIn(path, row.folder))
}

/** Why an import breaks the row of its file; undefined when it does not. */
function breach(file: SourceFile, row: ImportRow, one: ImportOf): string | undefined {
  const { specifier, target, typeOnly } = one
  if (target !== undefined) {
    const places = [row.folder, ...row.values, ...(typeOnly ? row.types : [])]
    if (places.some((place) => isIn(target, place))) return undefined
    if (IMPORT_EXCEPTIONS.some(({ from, to }) => isIn(file.path, from) && target === to)) return undefined
    const asType = row.types.some((place) => isIn(target, place))
    return `${file.path} imports ${target}${asType ? ' as a value, and may only import its types' : ''}`
  }
  if (specifier.startsWith('node:')) {
    return row.node === 'any' || row.node.includes(specifier) ? undefined : `${file.path} imports ${specifier}`
  }
  const name = specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
  if (['level', 'classic-level'].includes(name) && LEVEL_FILES.includes(file.path)) return undefined
  return row.packages.includes(name) ? undefined : `${file.path} imports the package ${name}`
}

test('every file in src/ and bin/ is covered by an import rule', () => {
  const strangers = [...listFiles('src'), ...listFiles('bin')].filter((path) => rowOf(path) === undefined)
  expect(strangers, 'add a row to tests/tidy/layout.ts, or move the file to the folder it belongs to').toEqual([])
})

test('every import is allowed by the import rules', () => {
  const breaches = sources('src', 'bin').flatMap((file) => {
    const row = rowOf(file.path)
    if (row === undefined) return []
    return file.imports
      .map((one) => breach(file, row, one))
      .filter((reason) => reason !== undefined)
      .map((reason) => `${reason}. The row: ${row.says}`)
  })
  expect(breaches, 'invert the dependency with a port, or move the code to where it may be').toEqual([])
})

test.for(Object.entries(NARROWER))('%s imports only from its own, stricter allowlist', ([part, allowed]) => {
  const files = sources('src').filter(({ path }) => isIn(path, part))
  const imported = files.flatMap(({ imports }) => imports.map(({ target, specifier }) => target ?? specifier))
  const ours = imported.filter((name) => /^(src\/|node:)/.test(name))
  expect(ours).not.toEqual([])
  expect(ours.filter((name) => ![part, ...allowed].some((start) => name.startsWith(start)))).toEqual([])
})

test('there is one import rule for each top-level entry of src/, and one for bin/', () => {
  const tops = new Set(listFiles('src').map((path) => /^src\/[^/]+\/?/.exec(path)?.[0]))
  expect(IMPORT_ROWS.map(({ folder }) => folder).sort()).toEqual([...tops, 'bin/'].sort())
})

test('there are no import cycles, even for types', () => {
  const graph = new Map(
    sources('src', 'bin').map(({ path, imports }) => [path, imports.flatMap(({ target }) => target ?? [])]),
  )
  const circles: string[] = []
  const done = new Set<string>()
  const visit = (path: string, way: readonly string[]): void => {
    if (way.includes(path)) circles.push([...way.slice(way.indexOf(path)), path].join(' → '))
    if (way.includes(path) || done.has(path)) return
    for (const target of graph.get(path) ?? []) visit(target, [...way, path])
    done.add(path)
  }
  for (const path of graph.keys()) visit(path, [])
  expect(circles, 'move what both need into a file of its own').toEqual([])
})

test('agents import other agents only in the listed pairs', () => {
  const agentOf = (path = '') => /^src\/agents\/([^/]+)\//.exec(path)?.[1]
  const pairs = sources('src/agents').flatMap(({ path, imports }) => {
    const others = imports.flatMap(({ target }) => agentOf(target) ?? []).filter((other) => other !== agentOf(path))
    return others.map((other) => `${agentOf(path)} → ${other}`)
  })
  expect([...new Set(pairs)].sort(), 'what agents share belongs in catalog/ or platform/').toEqual([
    'consul → register',
    'env → feeds',
    'env → render',
    'registrator → register',
    'render → feeds',
    'rollout → feeds',
    'rollout → supervisor',
    ...['env', 'feeds', 'render', 'rollout', 'supervisor'].map((part) => `run → ${part}`),
    'supervisor → register',
  ])
})

test('every exception to the import rules is used', () => {
  const unused = IMPORT_EXCEPTIONS.filter(({ from, to }) => {
    return !sources('src', 'bin').some((file) => isIn(file.path, from) && file.imports.some((one) => one.target === to))
  })
  expect(unused.map(({ from, to }) => `${from} → ${to}`)).toEqual([])
})

test('each file in raft/ imports only from lower layers of RAFT_ORDER', () => {
  const columns = new Map(RAFT_ORDER.flatMap((names, column) => names.map((name) => [`src/raft/${name}`, column])))
  const breaches = sources('src/raft').flatMap((file) => {
    const column = columns.get(file.path)
    if (column === undefined) return [`${file.path} stands in no column of RAFT_ORDER`]
    return file.imports
      .filter(({ target }) => target !== undefined && (columns.get(target) ?? column) >= column)
      .map(({ target }) => `${file.path} imports ${target}, which is not to its left`)
  })
  expect(breaches, RAFT_ORDER.map((names) => names.join(' ')).join(' → ')).toEqual([])
})

test('nothing in src/ or bin/ imports tests, benchmarks or scripts', () => {
  const outside = sources('src', 'bin').flatMap((file) => {
    return file.imports
      .filter(({ target }) => target !== undefined && !/^(src|bin)\//.test(target))
      .map(() => file.path)
  })
  expect(outside).toEqual([])
})

test('no import points to an index file or a missing file', () => {
  const wrong = sources('src', 'bin', 'tests', 'bench', 'scripts').flatMap((file) => {
    return file.imports
      .filter(({ target }) => target?.endsWith('.ts') && (target.endsWith('/index.ts') || !canRead(target)))
      .map(({ target }) => `${file.path} imports ${target}`)
  })
  expect(wrong, 'import the file that defines the thing').toEqual([])
})

function canRead(path: string): boolean {
  try {
    source(path)
    return true
  } catch {
    return false
  }
}

/**
 * Tests that the reference pages of the two libraries mention every export, and every method, option and field that is reachable from an
 * export.
 *
 * The compiler provides that list. A member of an exported type must appear in a section that names the type: mentioning `ttl` for one type
 * does not document it for the others.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { API, type Project, SignatureKind, SymbolFlags, type Symbol as TsSymbol, type Type } from 'typescript/sync'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/api.ts'
import { ROOT } from '../../support/child.ts'

/** The page says that these are for the library itself, so what they take and return is not documented. */
const INTERNAL = ['KeepAliveGroup.keep', 'KeepAliveGroup.drop']

let api: API
let project: Project
beforeAll(() => {
  const config = join(ROOT, 'tsconfig.build.json')
  api = new API({ cwd: ROOT })
  project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config) as Project
})
afterAll(() => api.close())

/** The exports of an entry, and the public members that they lead to, each with the name of the type that declares it. */
function surfaceOf(entry: string, sources: RegExp) {
  const { checker, program } = project
  const file = program.getSourceFile(join(ROOT, entry))
  const module = file && checker.getSymbolAtLocation(file)
  const exported = module === undefined ? [] : checker.getExportsOfModule(module)
  const members = new Map<string, { readonly owner: string; readonly name: string }>()
  const seen = new Set<unknown>()
  const isOurs = ({ declarations }: TsSymbol): boolean =>
    declarations.some(({ path }) => sources.test(path) && !path.includes('/node_modules/'))
  const isPublic = ({ name, valueDeclaration }: TsSymbol): boolean =>
    /^[a-z]\w*$/i.test(name) && !/^(protected|private) /.test(valueDeclaration?.resolve(project)?.getText() ?? '')
  const visit = (type: Type | undefined): void => {
    if (type === undefined || seen.has(type.id)) return
    seen.add(type.id)
    if (type.isUnionType() || type.isIntersectionType()) return type.getTypes().forEach(visit)
    if (type.isTypeReference()) checker.getTypeArguments(type).forEach(visit)
    for (const signature of checker.getSignaturesOfType(type, SignatureKind.Call)) {
      for (const parameter of signature.getParameters()) visit(checker.getTypeOfSymbol(parameter))
      visit(checker.getReturnTypeOfSignature(signature))
    }
    for (const member of checker.getPropertiesOfType(type).filter(isOurs).filter(isPublic)) {
      const owner = member.getParent()?.name ?? ''
      if (members.has(`${owner}.${member.name}`) && /^[A-Z]/.test(owner)) continue
      members.set(`${owner}.${member.name}`, { owner, name: member.name })
      if (!INTERNAL.includes(`${owner}.${member.name}`)) visit(checker.getTypeOfSymbol(member))
    }
  }
  for (const each of exported) {
    const symbol = each.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each
    visit(symbol.flags & SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol))
  }
  return { exports: exported.map(({ name }) => name), members }
}

/** The words in `code` of each section. */
function sectionsOf(page: string): readonly ReadonlySet<string>[] {
  const sections = readFileSync(join(ROOT, page), 'utf8')
    .replace(/^```.*?^```$/gms, '')
    .split(/^#+ /m)
  return sections.map(
    (section) =>
      new Set(
        section
          .match(/`[^`]+`/g)
          ?.join(' ')
          .match(/\w+/g),
      ),
  )
}

test.each([
  {
    page: 'docs/client-reference.md',
    entry: 'src/entry/client.ts',
    sources: /\/src\//,
    samples: ['ClientTls.servername', 'Keys.poll', 'PollOptions.knownIndex', 'TlsCheckOptions.skipVerify'],
  },
  {
    // The client has the other page, and the overrides are in docs/options.md.
    page: 'docs/embedded.md',
    entry: 'src/entry/server.ts',
    sources: /\/src\/entry\/(?!client)/,
    samples: ['ServerOptions.peerPort', 'EmbeddedServer.finished', 'TestClock.advance'],
  },
])('$page documents the whole public API of $entry', ({ page, entry, sources, samples }) => {
  const { exports, members } = surfaceOf(entry, sources)
  expect([...members.keys()]).toEqual(expect.arrayContaining(samples))
  const sections = sectionsOf(page)
  const together = (...words: readonly string[]) => sections.some((each) => words.every((word) => each.has(word)))
  expect(exports.filter((name) => !together(name))).toEqual([])
  const missing = [...members].filter(([, { owner, name }]) => !together(name, exports.includes(owner) ? owner : name))
  expect(missing.map(([name]) => name)).toEqual([])
})

test('docs/client-reference.md lists every ErrorCode name with its number', () => {
  const rows = readFileSync(join(ROOT, 'docs/client-reference.md'), 'utf8').matchAll(/^\| ([\d, ]+) \| (`.*`) \|$/gm)
  const pairs = [...rows].flatMap(([, numbers = '', names = '']) =>
    (names.match(/\w+/g) ?? []).map((name, at) => [name, Number(numbers.split(', ')[at])]),
  )
  expect(Object.fromEntries(pairs)).toEqual(ErrorCode)
})

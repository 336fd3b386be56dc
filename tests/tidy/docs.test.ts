/** Checks that the reference documentation covers every option and every error code. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderOpenApi } from '../../scripts/openapi.ts'
import { renderOptionsPage } from '../../scripts/options-markdown.ts'
import { AGENT_VARIABLE } from '../../src/agents/supervisor/outer-listing.ts'
import { listFiles, nameOf, ROOT, sources, walk } from './sources.ts'

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8')
}

/** Our error codes in string literals and in types. Variables of the environment are made from flags and not written out, except for one. */
function codesInSources(): ReadonlySet<string> {
  const codes = new Set<string>()
  for (const file of sources('src', 'bin')) {
    walk(file.body, (node) => {
      const text = nameOf(node)
      if (node.type === 'Literal' && /^MUSTER_[A-Z][A-Z_]*[A-Z]$/.test(text)) codes.add(text)
      return undefined
    })
  }
  codes.delete(AGENT_VARIABLE)
  return codes
}

test('docs/options.md matches the option definitions', () => {
  expect(read('docs/options.md') === renderOptionsPage(), 'run `npm run fix`').toBe(true)
})

test('docs/openapi.yaml matches the route schemas', async () => {
  expect(parse(read('docs/openapi.yaml')), 'run `npm run fix`').toEqual(parse(await renderOpenApi()))
})

test('docs/errors.md documents exactly the error codes in the sources', () => {
  const documented = [...read('docs/errors.md').matchAll(/^### `(MUSTER_[A-Z_]+)`$/gm)].map((match) => match[1])
  expect(documented.toSorted(), 'explain each code under a heading of its own').toEqual([...codesInSources()].sort())
})

/** What strings of the sources say, one after the other, so that a sentence written in pieces is whole. */
function wordsOfSources(): string {
  const words: string[] = []
  for (const file of sources('src', 'bin')) {
    walk(file.body, (node) => {
      if (node.type === 'Literal' && typeof node['value'] === 'string') words.push(node['value'])
      if (node.type === 'TemplateElement') words.push((node['value'] as { readonly cooked: string }).cooked)
      return undefined
    })
  }
  return words.join('')
}

test('the messages quoted in docs/errors.md occur in the sources', () => {
  const words = wordsOfSources()
  const shown = [...read('docs/errors.md').matchAll(/^> (.*)$/gm)].map(([, message = '']) => message)
  expect(shown.length).toBeGreaterThan(50)
  const unknown = shown.filter((message) => message.split('…').some((part) => !words.includes(part)))
  expect(unknown, 'these were changed: show the new message').toEqual([])
})

/** Paths that a page links to, from the root of this repository. */
function linksOf(page: string): readonly string[] {
  const links = [...read(page).matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)].map((match) => match[1] ?? '')
  return links.map((link) => join(page, '..', link))
}

function documents(): readonly string[] {
  const names = readdirSync(join(ROOT, 'docs')).filter((name) => name.endsWith('.md'))
  return names.map((name) => `docs/${name}`)
}

test('the docs index lists every page, and each page in its two reading lists links to the next', () => {
  const index = 'docs/README.md'
  expect(linksOf('README.md')).toContain(index)
  expect(documents().filter((page) => page !== index && !linksOf(index).includes(page))).toEqual([])
  const paths = read(index).match(/(^\d\. \[.*\n)+/gm) ?? []
  expect(paths).toHaveLength(2)
  for (const path of paths) {
    const pages = [...path.matchAll(/^\d\. \[.*?\]\((.*?)\)/gm)].map(([, page = '']) => join('docs', page))
    for (const [at, next] of pages.slice(1).entries()) expect(linksOf(pages[at] ?? ''), pages[at]).toContain(next)
  }
})

test('each release in the changelog has its sections in the standard order', () => {
  const groups = ['Before you upgrade', 'Security', 'Fixed', 'Added', 'Changed']
  for (const release of read('CHANGELOG.md').split(/^## /m).slice(1)) {
    const found = [...release.matchAll(/^### (Before you upgrade|.*)/gm)].map(([, name]) => name)
    expect(found).not.toEqual([])
    expect(found).toEqual(groups.filter((name) => found.includes(name)))
  }
})

test('the changelog begins with this release, and no guide but docs/upgrade.md names an earlier one', () => {
  const { version } = JSON.parse(read('package.json'))
  const releases = [...read('CHANGELOG.md').matchAll(/^## (.*)/gm)].map(([, release]) => release)
  expect(releases[0]).toBe(version)
  const earlier = new RegExp(`(?<![\\d.])(${releases.slice(1).map(RegExp.escape).join('|')})(?!\\.?\\d)`)
  // The help of --allow-downgrade names the release that it keeps within reach.
  const guides = documents().filter((page) => !['docs/upgrade.md', 'docs/options.md'].includes(page))
  const pages = ['README.md', 'COMPATIBILITY.md', ...guides, ...listFiles('examples/kubernetes', '')]
  expect(pages.filter((page) => earlier.test(read(page)))).toEqual([])
})

test('every test that .ci/soak-only.txt names exists', () => {
  const named = read('.ci/soak-only.txt').match(/^[^#\n].*/gm) ?? []
  expect(named).not.toEqual([])
  expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([])
})

test('links between documentation pages point to existing files', () => {
  const pages = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'COMPATIBILITY.md', ...documents()]
  const broken = pages.flatMap((page) => {
    const missing = linksOf(page).filter((path) => !existsSync(join(ROOT, path)))
    return missing.map((path) => `${page}: ${path}`)
  })
  expect(broken).toEqual([])
})

test('every source file that ARCHITECTURE.md or a DESIGN.md names exists', () => {
  const paths = ['src', 'bin', 'tests', 'bench', 'scripts'].flatMap((folder) => listFiles(folder))
  const pages = ['ARCHITECTURE.md', ...listFiles('src', 'DESIGN.md'), ...listFiles('bin', 'DESIGN.md')]
  const wrong = pages.flatMap((page) => {
    const names = read(page).match(/(?<![*\w./-])\w[\w./-]*\.ts\b/g) ?? []
    const missing = names.filter((name) => !paths.some((known) => `/${known}`.endsWith(`/${name}`)))
    return missing.map((name) => `${page} names ${name}`)
  })
  expect(wrong, 'say where it is now').toEqual([])
})

test('links to a heading point to an existing anchor', () => {
  const pages = ['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'COMPATIBILITY.md', 'bench/README.md', ...documents()]
  const anchorOf = (heading: string) =>
    heading
      .replace(/^#+ |[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-')
      .toLowerCase()
  const links = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^):#]*\.md)?#([^)]+)\)/g)].map(([, file, anchor = '']) => {
      return { page, anchor, target: file === undefined ? page : join(page, '..', file) }
    }),
  )
  expect(links.length).toBeGreaterThan(10)
  expect(
    links.filter(
      ({ target, anchor }) =>
        !read(target)
          .match(/^#+ .*/gm)
          ?.map(anchorOf)
          .includes(anchor),
    ),
  ).toEqual([])
})

test('documentation in the npm package links only to files in the package', () => {
  const { files } = JSON.parse(read('package.json')) as { readonly files: readonly string[] }
  const isPacked = (path: string) => files.some((file) => path === file || path.startsWith(`${file}/`))
  const pages = ['README.md', 'CHANGELOG.md', 'COMPATIBILITY.md', ...documents()]
  expect(pages.filter((page) => !isPacked(page))).toEqual([])
  expect(pages.flatMap((page) => linksOf(page).filter((path) => !isPacked(path)))).toEqual([])
})

/** Pages, help and messages use the terms that people search for. Only phrases that are wrong in every sense are listed here. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listFiles, ROOT } from './sources.ts'

/** The phrase, what to write instead, and a sentence that has it. "Authority" alone is also a part of a URL and of a DNS answer. */
const AVOIDED: readonly (readonly [phrase: RegExp, instead: string, example: string])[] = [
  [/\b(an|any|another|the|this|your|trusted) authorit(y|ies)\b/gi, 'CA', 'signed by an authority'],
  [/\busers are (on|off|enabled)\b(?! the)/gi, 'authentication is enabled', 'If users are\n * on, log in'],
  [/\b(with|turns?) users (on|off)\b/gi, 'enable authentication', 'Turn users on'],
  [/\btime of a request\b/gi, 'latency', 'Mean time of a request'],
  [/\bprocessor time\b/gi, 'CPU time', 'without processor time'],
  [/\bwrong words\b/gi, 'usage error', '2: wrong words'],
  [/\bunwell\b/gi, 'unhealthy', 'one that is unwell'],
  [/\/var\/lib\/muster(?![\w-])/g, '/var/lib/musterd', '--data-dir /var/lib/muster'],
]

const TEXT = /\.(md|tsx?|mjs|html|json|ya?ml|sh|env|service)$/

function findingsIn(text: string): readonly string[] {
  // A phrase may be wrapped over two lines of a page or a comment.
  const unwrapped = text.replace(/\n[ \t]*(\* |\/\/ |# )?/g, ' ')
  return AVOIDED.flatMap(([phrase, instead]) =>
    (unwrapped.match(phrase) ?? []).map((found) => `"${found}": write "${instead}"`),
  )
}

test.for(AVOIDED)('%s is noticed', ([, instead, example]) => {
  expect(findingsIn(example)).toEqual([expect.stringContaining(`write "${instead}"`)])
})

test('no page, source or example avoids the usual term', () => {
  const inFolders = ['docs', 'src', 'bin', 'console', 'examples'].flatMap((folder) => listFiles(folder, ''))
  const pages = ['README.md', 'ARCHITECTURE.md', 'COMPATIBILITY.md', 'CONTRIBUTING.md', 'bench/README.md']
  const findings = [...pages, ...inFolders.filter((path) => TEXT.test(path))].flatMap((path) =>
    findingsIn(readFileSync(join(ROOT, path), 'utf8')).map((finding) => `${path}: ${finding}`),
  )
  expect(findings).toEqual([])
})

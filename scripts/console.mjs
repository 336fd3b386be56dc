/**
 * The web console, as members serve it: `dist/console/`, made from `console/`.
 *
 * Owns: what is in that folder. Every text is there a second time, compressed, so that no member has to do it.
 */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { constants, gzipSync } from 'node:zlib'
import { isNewer, pathsIn, replaceFolder, root } from './dist-folder.mjs'

const sources = join(root, 'console')
const made = join(root, 'dist', 'console')
/** Names the sources of the server that pages use too. */
const SHARED = 'shared.json'
/** What comes before the styles of the pages. */
const STYLES = ['node_modules/uplot/dist/uPlot.min.css', 'console/style.css']

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildConsole()

export function isConsoleCurrent() {
  if (!existsSync(join(made, SHARED))) return false
  const shared = JSON.parse(readFileSync(join(made, SHARED), 'utf8')).map((/** @type {string} */ name) =>
    join(root, name),
  )
  return isNewer(made, [...pathsIn('console'), ...shared])
}

/** Those of a page are for that page alone, so that two pages may use one name. @param {string} file */
function readStyles(file) {
  const text = readFileSync(file, 'utf8')
  const page = /\/pages\/(\w+)\//.exec(file)?.[1]
  return page === undefined ? text : `main[data-page="${page}"] {\n${text}}\n`
}

export function buildConsole() {
  return replaceFolder(made, writeConsole)
}

/** @param {string} folder */
async function writeConsole(folder) {
  const files = pathsIn('console')
  // Only now: whoever just looks whether there is anything to do shall not wait for it.
  const { rolldown } = await import('rolldown')
  const bundle = await rolldown({ input: { console: join(sources, 'main.tsx') }, cwd: sources, platform: 'browser' })
  const { output } = await bundle.write({
    dir: folder,
    minify: true,
    comments: { legal: false },
    // One script. A chunk could not be fetched during an outage or after an upgrade, and a browser never retries a failed import.
    codeSplitting: false,
  })
  for (const name of ['index.html', 'icon.svg']) writeFileSync(join(folder, name), readFileSync(join(sources, name)))
  const styles = [
    ...STYLES.map((path) => join(root, path)),
    ...files.filter((file) => file.endsWith('.css') && file !== join(sources, 'style.css')),
  ]
  writeFileSync(join(folder, 'console.css'), styles.map(readStyles).join('\n'))
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const file = join(folder, name)
    if (!statSync(file).isFile()) continue
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: constants.Z_BEST_COMPRESSION }))
  }
  const modules = output.flatMap((part) => (part.type === 'chunk' ? part.moduleIds : []))
  const shared = modules.filter((file) => file.startsWith(join(root, 'src')))
  writeFileSync(join(folder, SHARED), JSON.stringify(shared.map((file) => relative(root, file))))
}

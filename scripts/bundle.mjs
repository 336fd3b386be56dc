/**
 * The two commands with all that they import, packages included, in few files: reading hundreds of them is half of what a start costs.
 *
 * Owns: what is in them, and what stays outside. The library stays in files as the compiler makes them, since it shares its packages
 * with the program that imports it.
 */
import { chmodSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { isNewer, pathsIn, replaceFolder, root } from './dist-folder.mjs'

const made = join(root, 'dist', 'bin')
/** Packages with native parts, which they look for beside their own files. */
const NATIVE = ['level', 'msgpackr-extract']
const BUILTIN = '\0builtin:'

/**
 * Modules of Node.js, but not by `import`: that looks at all that a module has, and so loads what few programs need.
 *
 * @param {boolean} forOldNode Whether the bundle must load on a Node.js that has only `import` for them.
 * @returns {import('rolldown').Plugin}
 */
const builtins = (forOldNode) => ({
  name: 'builtins',
  resolveId(id, _, { kind }) {
    const name = id.replace(/^node:/, '')
    if (kind !== 'import-statement' || !builtinModules.includes(name)) return null
    return { id: `${BUILTIN}node:${name}`, moduleSideEffects: false }
  },
  async load(id) {
    if (!id.startsWith(BUILTIN)) return null
    const name = id.slice(BUILTIN.length)
    const names = Object.keys(await import(name)).filter((key) => key !== 'default' && key !== 'module.exports')
    const found = forOldNode
      ? `globalThis.process.getBuiltinModule?.('${name}') ?? (await import('${name}'))`
      : `globalThis.process.getBuiltinModule('${name}')`
    return [
      `const all = ${name === 'node:process' ? 'globalThis.process' : found}`,
      'export default all',
      ...names.map((key, n) => `const part${n} = all.${key}; export { part${n} as ${key} }`),
    ].join('\n')
  },
})

/**
 * The commands load the scripts, and not their sources.
 *
 * @type {import('rolldown').Plugin}
 */
const fromBundle = {
  name: 'from-bundle',
  resolveId: (id) => (id === './loading/from-sources.ts' ? join(root, 'bin', 'loading', 'from-bundle.ts') : null),
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildCommands()

export function areCommandsCurrent() {
  // Not by the commands' own files, which are rewritten on an old Node.js.
  return isNewer(join(made, 'parts'), [...pathsIn('bin'), ...pathsIn('src')])
}

export function buildCommands() {
  return replaceFolder(made, writeCommands)
}

/** @param {string} folder */
async function writeCommands(folder) {
  const commands = { muster: join(root, 'bin', 'muster.ts'), musterd: join(root, 'bin', 'musterd.ts') }
  await bundle(commands, { dir: folder, chunkFileNames: 'parts/[name]-[hash].js' })
  // Only scripts, and not modules, can be given the code that an earlier start compiled (bin/loading/cached-scripts.ts).
  await bundle([join(root, 'bin', 'muster', 'main.ts'), join(root, 'bin', 'musterd', 'serve.ts')], {
    dir: join(folder, 'parts'),
    format: 'cjs',
    strict: true,
    dynamicImportInCjs: false,
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name]-[hash].cjs',
  })
  for (const name of Object.keys(commands)) chmodSync(join(folder, `${name}.js`), 0o755)
}

/**
 * @param {import('rolldown').InputOption} input
 * @param {import('rolldown').OutputOptions} output
 */
async function bundle(input, output) {
  // Only now: the set-up imports this file before anything is installed.
  const { rolldown } = await import('rolldown')
  const build = await rolldown({
    input,
    platform: 'node',
    external: NATIVE,
    // The modules are the two commands, which have to get as far as bin/runtime/.
    plugins: [builtins(output.format !== 'cjs'), fromBundle],
    // Else every part of a module of Node.js would be looked at after all.
    treeshake: { propertyReadSideEffects: false },
  })
  await build.write({
    ...output,
    // One other character would make V8 keep the whole file in two bytes a character.
    charset: 'ascii',
    comments: { legal: true, annotation: false, jsdoc: false },
  })
}

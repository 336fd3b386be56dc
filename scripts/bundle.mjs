/**
 * The two commands with all that they import, packages included, in few files: reading hundreds of them is half of what a start costs.
 *
 * Owns: what is in them, and what stays outside. The library stays in files as the compiler makes them, since it shares its packages
 * with the program that imports it.
 */
import { chmodSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { basename, dirname, join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { isNewer, pathsIn, replaceFolder, root } from './dist-folder.mjs'

const made = join(root, 'dist', 'bin')
/** Packages with native parts, which they look for beside their own files. */
const NATIVE = ['msgpackr-extract']
const PEER_CLIENT = '\0peer-client'
const UNUSED_BY_ROUTES = ['@fastify/ajv-compiler', '@fastify/fast-json-stringify-compiler', 'light-my-request']
const LEFT_OUT = '\0left-out:'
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
 * Gives the peer transport undici's `Client` alone. The package's index also loads fetch, WebSocket, caches and mocks.
 *
 * The lock file fixes the version that is bundled, so its inner paths may be used here. The library cannot rely on them.
 *
 * @type {import('rolldown').Plugin}
 */
const peerClient = {
  name: 'peer-client',
  resolveId: (id, importer) => (id === 'undici' && importer === join(root, 'src/peer/dial.ts') ? PEER_CLIENT : null),
  load(id) {
    if (id !== PEER_CLIENT) return null
    const from = (/** @type {string} */ path) => JSON.stringify(join(root, 'node_modules/undici/lib', path))
    return `import Client from ${from('dispatcher/client.js')}
      import request from ${from('api/api-request.js')}
      Client.prototype.request = request
      export { Client }`
  },
}

/**
 * Leaves only the native part of LevelDB outside, and not the thirty files of JavaScript around it.
 *
 * @type {import('rolldown').Plugin}
 */
const levelBinding = {
  name: 'level-binding',
  resolveId(id, importer) {
    const isBinding = id === './binding' && basename(dirname(importer ?? '')) === 'classic-level'
    return isBinding ? { id: 'classic-level/binding.js', external: true } : null
  },
}

/**
 * Leaves out two thirds of fastify's code: no route has a schema, and only tests inject requests.
 *
 * @type {import('rolldown').Plugin}
 */
const leanFastify = {
  name: 'lean-fastify',
  resolveId: (id) => (UNUSED_BY_ROUTES.includes(id) ? `${LEFT_OUT}${id}` : null),
  load(id) {
    if (!id.startsWith(LEFT_OUT)) return null
    const message = `${id.slice(LEFT_OUT.length)} is not bundled: take it off the list in scripts/bundle.mjs`
    return `module.exports = () => () => { throw new Error(${JSON.stringify(message)}) }`
  },
}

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
    plugins: [builtins(output.format !== 'cjs'), peerClient, levelBinding, leanFastify, fromBundle],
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

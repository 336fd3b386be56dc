/**
 * Loads bundled CommonJS scripts together with the code that V8 compiled for them in an earlier process.
 *
 * Owns: the files of that cache. Node.js's own cache is made before a module runs, so it lacks the functions, and every start compiles them
 * again. This one is made when the start is over. Leaves to others: which folder may be trusted (`cache-folders.ts`).
 *
 * A file is named after the CRC-32 of its source, and holds the CRC-32 of the code and then the code. V8 itself compares only its version, its
 * flags and the length of the source, and would run damaged code.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'

const HEAD_BYTES = 4

interface Uncached {
  readonly script: Script
  readonly file: string
}

export class CachedScripts {
  readonly #folder: string | undefined
  readonly #modules = new Map<string, { exports: unknown }>()
  readonly #uncached: Uncached[] = []

  /** @param folder Undefined: nothing is read or kept. */
  constructor(folder: string | undefined) {
    this.#folder = folder && join(folder, `scripts-${process.version}-${process.arch}`)
  }

  /** Runs the script at `path` once, and returns its exports. What it requires from its own folder is loaded in the same way. */
  load(path: string): unknown {
    const known = this.#modules.get(path)
    if (known !== undefined) return known.exports
    const module = { exports: {} }
    this.#modules.set(path, module)
    const folder = dirname(path)
    const require = (id: string): unknown =>
      id.startsWith('./') ? this.load(join(folder, id)) : createRequire(path)(id)
    this.#compile(path).runInThisContext()(module.exports, require, module, path, folder)
    return module.exports
  }

  /** Saves the code of the scripts that had none, with all functions that have run so far. */
  keep(): void {
    for (const { script, file } of this.#uncached.splice(0)) {
      const code = script.createCachedData()
      const head = Buffer.alloc(HEAD_BYTES)
      head.writeUInt32BE(crc32(code))
      replace(file, Buffer.concat([head, code]))
    }
  }

  #compile(path: string): Script {
    const source = readFileSync(path)
    const text = `(function (exports, require, module, __filename, __dirname) {${source}\n})`
    if (this.#folder === undefined) return new Script(text, { filename: path })
    const file = join(this.#folder, crc32(source).toString(16))
    const cachedData = readCode(file)
    const script = new Script(text, { filename: path, ...(cachedData && { cachedData }) })
    if (script.cachedDataRejected !== false) this.#uncached.push({ script, file })
    return script
  }
}

function readCode(file: string): Buffer | undefined {
  try {
    const bytes = readFileSync(file)
    const code = bytes.subarray(HEAD_BYTES)
    return bytes.readUInt32BE() === crc32(code) ? code : undefined
  } catch {
    // It is missing, or shorter than its head.
    return undefined
  }
}

/** Several members may start at once, and share the folder. */
function replace(file: string, bytes: Buffer): void {
  const own = `${file}.${process.pid}`
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    try {
      writeFileSync(own, bytes, { mode: 0o600 })
      renameSync(own, file)
    } finally {
      rmSync(own, { force: true })
    }
  } catch {
    // The folder is full or read-only, so the next start compiles again.
  }
}

/**
 * Loads bundled CommonJS scripts together with the code that V8 compiled for them in an earlier process.
 *
 * Node.js's own compile cache is created before a module runs, so it lacks lazily compiled functions and every start compiles them again.
 * This cache is created after startup. `cache-folders.ts` chooses a folder that can be trusted.
 *
 * A cache file is named after the CRC-32 of its source. It holds the CRC-32 of the code, followed by the code. V8 itself compares only its
 * version, its flags and the length of the source, and would run corrupt code.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'

const HEADER_BYTES = 4

interface UncachedScript {
  readonly script: Script
  readonly file: string
}

export class CachedScripts {
  readonly #folder: string | undefined
  readonly #modules = new Map<string, { exports: unknown }>()
  readonly #uncached: UncachedScript[] = []

  /** @param folder The cache folder. Undefined disables the cache. */
  constructor(folder: string | undefined) {
    this.#folder = folder && join(folder, `scripts-${process.version}-${process.arch}`)
  }

  /** Runs the script at `path` once and returns its exports. Scripts that it requires from its own folder are loaded the same way. */
  load(path: string): unknown {
    const loaded = this.#modules.get(path)
    if (loaded !== undefined) return loaded.exports
    const module = { exports: {} }
    this.#modules.set(path, module)
    const folder = dirname(path)
    const require = (id: string): unknown =>
      id.startsWith('./') ? this.load(join(folder, id)) : createRequire(path)(id)
    this.#compile(path).runInThisContext()(module.exports, require, module, path, folder)
    return module.exports
  }

  /** Saves the compiled code of the scripts that were not cached, including all functions that have run so far. */
  save(): void {
    for (const { script, file } of this.#uncached.splice(0)) {
      const code = script.createCachedData()
      const header = Buffer.alloc(HEADER_BYTES)
      header.writeUInt32BE(crc32(code))
      writeAtomically(file, Buffer.concat([header, code]))
    }
  }

  #compile(path: string): Script {
    const source = readFileSync(path)
    const text = `(function (exports, require, module, __filename, __dirname) {${source}\n})`
    if (this.#folder === undefined) return new Script(text, { filename: path })
    const file = join(this.#folder, crc32(source).toString(16))
    const cachedData = readCachedCode(file)
    const script = new Script(text, { filename: path, ...(cachedData && { cachedData }) })
    if (script.cachedDataRejected !== false) this.#uncached.push({ script, file })
    return script
  }
}

function readCachedCode(file: string): Buffer | undefined {
  try {
    const bytes = readFileSync(file)
    const code = bytes.subarray(HEADER_BYTES)
    return bytes.readUInt32BE() === crc32(code) ? code : undefined
  } catch {
    // The file is missing, or shorter than its header.
    return undefined
  }
}

/** Writes a temporary file and renames it, because several members may start at once and share the folder. */
function writeAtomically(file: string, bytes: Buffer): void {
  const tempFile = `${file}.${process.pid}`
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    try {
      writeFileSync(tempFile, bytes, { mode: 0o600 })
      renameSync(tempFile, file)
    } finally {
      rmSync(tempFile, { force: true })
    }
  } catch {
    // The folder is full or read-only, so the next start compiles again.
  }
}

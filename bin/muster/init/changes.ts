/** Files that `muster init` is about to write. They are gathered first, so that a mistake in the description changes none. */
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ifMissing, replaceFile } from '../../../src/platform/replace-file.ts'
import { readBytesAsync } from '../../../src/platform/text-file.ts'

export const Mode = { folder: 0o700, secret: 0o600, public: 0o644 } as const

export class Changes {
  readonly #files = new Map<string, { readonly text: string; readonly mode: number }>()

  /** Does nothing if the file has that text. @returns whether it differs. */
  async set(path: string, text: string, mode: number = Mode.public): Promise<boolean> {
    if ((await textAt(path)) === text) return false
    this.#files.set(path, { text, mode })
    return true
  }

  setJson(path: string, value: object, mode?: number): Promise<boolean> {
    return this.set(path, `${JSON.stringify(value, undefined, 2)}\n`, mode)
  }

  pathsIn(folder: string): readonly string[] {
    return [...this.#files.keys()].filter((path) => dirname(path) === folder)
  }

  async write(): Promise<void> {
    for (const [path, { text, mode }] of this.#files) {
      await makeFolder(dirname(path))
      await replaceFile(path, text, { mode })
    }
  }
}

export function textAt(path: string): Promise<string | undefined> {
  return readBytesAsync(path).then(String, ifMissing)
}

/** False: it was there already. */
export async function makeFolder(path: string): Promise<boolean> {
  if ((await mkdir(path, { recursive: true, mode: Mode.folder })) === undefined) return false
  // It holds keys, and is often made inside a repository.
  await replaceFile(join(path, '.gitignore'), '*\n', { mode: Mode.public })
  return true
}

/** Collects the files that `muster init` will write, so that a mistake in `admin/cluster.yaml` leaves all of them unchanged. */
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { replaceFile, undefinedIfMissing } from '../../../src/platform/replace-file.ts'
import { readBytesAsync } from '../../../src/platform/text-file.ts'

export const FileMode = { folder: 0o700, secret: 0o600, public: 0o644 } as const

export class PendingFiles {
  readonly #files = new Map<string, { readonly text: string; readonly mode: number }>()

  /** Queues a write, unless the file already has that text. @returns whether the text differs. */
  async set(path: string, text: string, mode: number = FileMode.public): Promise<boolean> {
    if ((await readIfExists(path)) === text) return false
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

export function readIfExists(path: string): Promise<string | undefined> {
  return readBytesAsync(path).then(String, undefinedIfMissing)
}

/** Returns false if the folder already existed. */
export async function makeFolder(path: string): Promise<boolean> {
  if ((await mkdir(path, { recursive: true, mode: FileMode.folder })) === undefined) return false
  // The folder holds private keys, and is often created inside a Git repository.
  await replaceFile(join(path, '.gitignore'), '*\n', { mode: FileMode.public })
  return true
}

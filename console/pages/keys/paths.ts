/** Helpers to split, join and validate key paths. */

/** The longest path that a member accepts (`keyBytesMax`). */
const PATH_BYTES_MAX = 4096

export function segmentsOf(path: string): readonly string[] {
  return path.split('/').filter((name) => name !== '')
}

export function pathOf(names: readonly string[]): string {
  return `/${names.join('/')}`
}

/** The last segment of a path, or `/` for the root. */
export function baseNameOf(path: string): string {
  return path === '/' ? path : path.slice(path.lastIndexOf('/') + 1)
}

/** Whether a path is strictly below a directory, comparing whole segments. */
export function isBelow(directory: string, path: string): boolean {
  return path !== directory && path.startsWith(directory === '/' ? directory : `${directory}/`)
}

/** Whether a path has a segment that begins with `_`. Listings and watches of a parent directory omit such keys. */
export function isHidden(path: string): boolean {
  return path.includes('/_')
}

/** Returns a message for the user if the path is invalid, or undefined if it is valid. */
export function validatePath(path: string): string | undefined {
  const names = segmentsOf(path)
  if (names.length === 0) return 'Type a name.'
  if (names.some((name) => name === '.' || name === '..')) return 'Names cannot be “.” or “..”. Choose others.'
  const bytes = new TextEncoder().encode(pathOf(names)).length
  if (bytes > PATH_BYTES_MAX) {
    return `The path has ${bytes} bytes, and a member takes ${PATH_BYTES_MAX}. Choose shorter names.`
  }
  return undefined
}

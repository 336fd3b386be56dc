/** Searches a member's data directory for text that should, or should no longer, be on its disk. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export function filesWith(text: string, { spec: { dataDir } }): string[] {
  const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  return files.map(({ parentPath, name }) => join(parentPath, name)).filter((file) => readFileSync(file).includes(text))
}

/** A directory in confd's layout with one template, for tests that run `muster render` as a process. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { scratchDir } from './scratch.ts'

/** Returns the directory. The template sees all keys under `prefix`, and makes the file `out` there. */
export async function confd(prefix: string, source: string, toml = ''): Promise<string> {
  const folder = await scratchDir()
  await mkdir(join(folder, 'conf.d'))
  await mkdir(join(folder, 'templates'))
  await writeFile(join(folder, 'templates/a.tmpl'), source)
  const resource = `[template]\nsrc = "a.tmpl"\ndest = "${join(folder, 'out')}"\nprefix = "${prefix}"\nkeys = ["/"]\n${toml}\n`
  await writeFile(join(folder, 'conf.d/a.toml'), resource)
  return folder
}

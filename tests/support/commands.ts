/** Where the two commands are: as they are shipped, or their sources while coverage is measured. */
import { join } from 'node:path'
import { ROOT } from './child.ts'

export const MUSTER = commandFile('muster')
export const MUSTERD = commandFile('musterd')

export function commandFile(name: string): string {
  return process.env['NODE_V8_COVERAGE'] ? join(ROOT, 'bin', `${name}.ts`) : join(ROOT, 'dist', 'bin', `${name}.js`)
}

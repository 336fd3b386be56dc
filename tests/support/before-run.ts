/** Once for each run of vitest: tests start the built commands, which must not be older than their sources. */
import { execFileSync } from 'node:child_process'
import { ROOT } from './child.ts'
import { SEED } from './search.ts'

export function setup(): void {
  execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: ROOT, stdio: 'inherit' })
  console.log(`TEST_SEED=${SEED}`)
}

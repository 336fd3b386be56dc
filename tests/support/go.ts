/** Builds the Go modules of this repository, with the results outside the checkout. */
import { join } from 'node:path'
import { ROOT } from './child.ts'
import { quoted } from './commands.ts'
import { scratchDir, startChild } from './scratch.ts'

/** Go's own settings, and those with which it reaches its modules on this machine. */
const GO_SETTINGS = /^(GO[A-Z]+|(https?|no)_proxy|SSL_CERT_(FILE|DIR)|XDG_(CACHE|CONFIG)_HOME)$/i

/**
 * The environment for the `go` command. With an empty cache, the tests compile over 600 packages, so they do without the optimizer and
 * debug information. All builds use the same flags and library versions, and so share that work.
 */
const GO_ENV: NodeJS.ProcessEnv = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => GO_SETTINGS.test(name))),
  CGO_ENABLED: '0',
  GOFLAGS: "-buildvcs=false '-gcflags=all=-N -l -dwarf=false'",
}

/** Returns the commands for a shell, with that environment. */
export function withGoEnv(commands: string): string {
  return `export ${quoted(...Object.entries(GO_ENV).map(([name, value]) => `${name}=${value}`))}\n${commands}`
}

/** Builds a module's programs into a folder that lasts as long as the running test, and returns that folder. */
export async function buildGo(module: string): Promise<string> {
  const folder = await scratchDir()
  const go = startChild('go', ['build', '-o', folder, './...'], { cwd: join(ROOT, module), env: GO_ENV })
  if ((await go.exited).code !== 0) throw new Error(`cannot build ${module}:\n${go.stderr}`)
  return folder
}

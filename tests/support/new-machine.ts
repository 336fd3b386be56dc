/**
 * A fresh clone on a simulated machine that has only Node.js 20 and npm 10. It does not even have libatomic, which a slim Debian lacks.
 *
 * Creates the clone and the environment for commands that run in it. Global installs go into a scratch directory.
 */
import { execFileSync } from 'node:child_process'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from './child.ts'
import { scratchDir } from './scratch.ts'

export async function newMachine(): Promise<{ readonly cwd: string; readonly env: NodeJS.ProcessEnv }> {
  const folder = await scratchDir()
  const [cwd, prefix] = [join(folder, 'clone'), join(folder, 'usr')]
  const [bin, lib] = [join(prefix, 'bin'), join(prefix, 'lib')]
  for (const path of [bin, lib]) await mkdir(path, { recursive: true })
  execFileSync('git', ['clone', '--quiet', ROOT, cwd])

  const build = `node-${process.platform}-${process.arch}`
  execFileSync('npm', ['install', '--silent', '--prefix', join(folder, 'node'), `${build}@20.20.2`, 'npm@10.9.11'])
  await symlink(join(folder, 'node/node_modules', build, 'bin/node'), join(bin, 'node'))
  await symlink(join(folder, 'node/node_modules/npm/bin/npm-cli.js'), join(bin, 'npm'))
  // The loader finds this one first, and gives up.
  await writeFile(join(lib, 'libatomic.so.1'), '')

  const inherited = Object.entries(process.env).filter(([name]) => !/^(MUSTER|VITEST|NODE_ENV)/.test(name))
  const own = { PATH: `${bin}:/usr/bin:/bin`, LD_LIBRARY_PATH: lib, npm_config_prefix: prefix, TMPDIR: folder }
  return { cwd, env: { ...Object.fromEntries(inherited), ...own, XDG_CACHE_HOME: folder } }
}

/**
 * muster's own part of a release: the compiled code, the packages that it needs at run time, the commands and the pages.
 *
 * Owns: what is left out because nobody needs it at run time. Expects a fresh `dist/`.
 */
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Architecture, ROOT, run } from './platform.ts'

/** Types, maps, sources of native parts and pages of packages. Licences stay. */
const NEEDLESS_FILE = /\.([cm]?ts|map|md|markdown|cc|cpp|h|gyp|gypi|yml|yaml|musl\.node)$/i
const NEEDLESS_FOLDER = /^(deps|test|tests|bench|benchmark|benchmarks|docs|examples|\.github|\.bin)$/
export const LICENCE = /^(licen[cs]e|notice|copying)/i

/** Fills `app/`, `bin/` and `doc/` of a folder. */
export function addApplication(folder: string, arch: Architecture): void {
  const app = join(folder, 'app')
  mkdirSync(app)
  for (const name of ['package.json', 'package-lock.json', '.npmrc', 'dist']) {
    cpSync(join(ROOT, name), join(app, name), { recursive: true })
  }
  // Native parts come prebuilt, so those of another kind of machine are had as easily.
  const platform = ['--os=linux', `--cpu=${arch}`, '--libc=glibc']
  // TypeScript is an optional peer of valibot, and would be installed too.
  const packages = ['--omit=dev', '--legacy-peer-deps']
  run('npm', ['ci', ...packages, '--ignore-scripts', '--no-audit', '--no-fund', ...platform], app)
  for (const name of ['package-lock.json', '.npmrc', 'node_modules/.package-lock.json']) rmSync(join(app, name))
  trim(app, arch)
  addCommands(join(folder, 'bin'))
  addPages(join(folder, 'doc'))
}

/** Takes away what nobody needs at run time, on that kind of machine. */
export function trim(folder: string, arch: Architecture): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name)
    const isForOthers = folder.endsWith('/prebuilds') && entry.name !== `linux-${arch}`
    const isNeedless = entry.isDirectory() ? NEEDLESS_FOLDER.test(entry.name) : NEEDLESS_FILE.test(entry.name)
    if (isForOthers || (isNeedless && !LICENCE.test(entry.name))) rmSync(path, { recursive: true })
    else if (entry.isDirectory()) trim(path, arch)
  }
}

/** Both commands, also under the names that they have in etcd. */
function addCommands(bin: string): void {
  mkdirSync(bin)
  for (const [name, nameInEtcd] of [
    ['musterd', 'etcd'],
    ['muster', 'etcdctl'],
  ] as const) {
    cpSync(join(import.meta.dirname, `${name}.sh`), join(bin, name))
    chmodSync(join(bin, name), 0o755)
    symlinkSync(name, join(bin, nameInEtcd))
  }
}

/** The pages that are in the package for npm, too. */
function addPages(doc: string): void {
  const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    readonly files: readonly string[]
  }
  for (const name of files.filter((file) => !/^(dist|scripts)\b/.test(file))) {
    mkdirSync(dirname(join(doc, name)), { recursive: true })
    cpSync(join(ROOT, name), join(doc, name), { recursive: true })
  }
}

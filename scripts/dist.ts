/**
 * `npm run dist`: muster with a Node.js of its own, for machines that have none. Makes `release/`, with a folder, the same as a
 * `.tar.gz`, and a Debian package for each kind of machine. `--arch x64` or `--arch arm64` makes those for one alone.
 *
 * Owns: the order. Leaves to others: what is in them (`package/`). Runs on Debian and its like, whichever kind of machine it is.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { addApplication } from './package/application.ts'
import { makeDebianPackage } from './package/debian.ts'
import { ARCHITECTURES, isArchitecture, makeReadableForAll, ROOT, run } from './package/platform.ts'
import { addRuntime } from './package/runtime.ts'

const { values } = parseArgs({ options: { arch: { type: 'string', default: Object.keys(ARCHITECTURES).join() } } })
const architectures = values.arch.split(',').filter(isArchitecture)
if (architectures.length !== values.arch.split(',').length) {
  process.stderr.write(`dist: --arch takes ${Object.keys(ARCHITECTURES).join(', ')}, or several with commas between\n`)
  process.exit(2)
}

const tools = architectures
  .map((arch) => `${ARCHITECTURES[arch].triplet}-strip`)
  .concat('patchelf', 'dpkg-deb', 'apt-get')
const missing = tools.filter((tool) => spawnSync(tool, ['--version']).error !== undefined)
if (missing.length > 0) {
  const packages = architectures.map((arch) => `binutils-${ARCHITECTURES[arch].triplet.replace('_', '-')}`)
  process.stderr.write(`dist: ${missing.join(', ')} not found: apt-get install patchelf ${packages.join(' ')}\n`)
  process.exit(1)
}

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { readonly version: string }
const release = join(ROOT, 'release')
const scratch = mkdtempSync(join(tmpdir(), 'muster-dist-'))
try {
  for (const arch of architectures) {
    const name = `musterd-${version}-linux-${arch}`
    const folder = join(release, name)
    rmSync(folder, { recursive: true, force: true })
    mkdirSync(folder, { recursive: true })
    say(`${name}/`)
    addApplication(folder, arch)
    addRuntime(folder, arch, mkdtempSync(join(scratch, 'runtime-')))
    makeReadableForAll(folder)
    say(`${name}.tar.gz`)
    run('tar', ['--owner=0', '--group=0', '--sort=name', '-C', release, '-czf', `${folder}.tar.gz`, name])
    const file = `musterd_${version}_${ARCHITECTURES[arch].debian}.deb`
    say(file)
    makeDebianPackage({ folder, arch, version, file: join(release, file), root: mkdtempSync(join(scratch, 'debian-')) })
  }
} finally {
  rmSync(scratch, { recursive: true, force: true })
}

function say(made: string): void {
  process.stdout.write(`release/${made}\n`)
}

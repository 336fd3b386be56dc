/**
 * The files of the image, in three layers: `system/` (Node.js and what it needs of Debian), `muster/`, which alone changes from
 * release to release, so that an upgrade fetches little, and `user/`, which belongs to the user whom the image runs as.
 *
 * Owns: what stands where. The names and places of etcd's images are kept, since manifests and `docker exec` lines have them.
 */
import { chmodSync, copyFileSync, cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { LICENCE, trim } from './application.ts'
import { billOfMaterials } from './bill-of-materials.ts'
import { debianFiles, debianLicences, installedPackages, loaderLink } from './debian-packages.ts'
import { bundledPackages, type NpmPackage, withDependencies } from './npm-packages.ts'
import { type Architecture, makeReadableForAll, ROOT } from './platform.ts'
import { stripProgram } from './strip.ts'

/** In their order, with the user whom all in them belongs to. */
export const LAYERS = { system: 0, muster: 0, user: 1000 } as const
export type Layer = keyof typeof LAYERS

/** Packages that stay outside of the bundled commands: those with native parts, and what a thread of its own loads. */
const UNBUNDLED = ['level', 'msgpackr-extract', 'bcryptjs']

export interface ImageSources {
  readonly arch: Architecture
  /** The root of a Debian, or of unpacked packages. */
  readonly debian: string
  /** Says which Debian that is. */
  readonly osRelease: string
  readonly node: { readonly program: string; readonly licence: string; readonly version: string }
  /** Has `dist/`, `node_modules/` and `package.json`. */
  readonly application: string
}

export function makeImageTree(sources: ImageSources, target: string): void {
  addSystem(sources, join(target, 'system'))
  addMuster(sources, join(target, 'muster'))
  // What a new volume takes its owner from.
  for (const name of ['data', 'backups']) mkdirSync(join(target, 'user', name), { recursive: true, mode: 0o700 })
}

function addSystem({ arch, debian, osRelease, node }: ImageSources, root: string): void {
  const put = (from: string, to: string, mode = 0o644): void => {
    mkdirSync(dirname(join(root, to)), { recursive: true })
    copyFileSync(from, join(root, to))
    chmodSync(join(root, to), mode)
  }
  const write = (to: string, text: string): void => {
    mkdirSync(dirname(join(root, to)), { recursive: true })
    writeFileSync(join(root, to), text)
  }
  for (const { from, to } of debianFiles(debian, arch)) put(from, to, 0o755)
  symlinkSync('dash', join(root, 'usr/bin/sh'))
  const [loader, program] = loaderLink(arch)
  mkdirSync(join(root, 'usr/lib64'))
  symlinkSync(program, join(root, loader))
  for (const name of ['bin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name))

  put(node.program, 'usr/local/bin/node', 0o755)
  stripProgram(join(root, 'usr/local/bin/node'))
  put(node.licence, 'usr/share/doc/nodejs/LICENSE')
  put(osRelease, 'usr/lib/os-release')
  for (const path of debianLicences(debian)) put(join(debian, path), path)
  // Where scanners look for packages in images that have no dpkg.
  for (const { name, paragraph } of installedPackages(debian)) write(`var/lib/dpkg/status.d/${name}`, `${paragraph}\n`)
  write('etc/passwd', `root:x:0:0:root:/root:/bin/sh\nnode:x:${LAYERS.user}:${LAYERS.user}::/home/node:/bin/sh\n`)
  write('etc/group', `root:x:0:\nnode:x:${LAYERS.user}:\n`)
  write('etc/nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files dns\n')
  symlinkSync('../usr/lib/os-release', join(root, 'etc/os-release'))
  for (const name of ['tmp', 'home/node']) mkdirSync(join(root, name), { recursive: true })
  makeReadableForAll(root)
  chmodSync(join(root, 'tmp'), 0o1777)
}

function addMuster(sources: ImageSources, root: string): void {
  const { application, arch } = sources
  const app = join(root, 'app')
  mkdirSync(app, { recursive: true })
  for (const name of ['package.json', 'dist/bin', 'dist/console']) {
    cpSync(join(application, name), join(app, name), { recursive: true })
  }
  for (const { path } of withDependencies(UNBUNDLED, application)) {
    cpSync(join(application, path), join(app, path), { recursive: true })
  }
  trim(join(app, 'node_modules'), arch)

  const doc = join(root, 'usr/share/doc/musterd')
  mkdirSync(doc, { recursive: true })
  cpSync(join(ROOT, 'LICENSE'), join(doc, 'LICENSE'))
  const packages = bundledPackages()
  for (const one of packages) addLicence(one, join(doc, 'licences'))
  writeFileSync(
    join(doc, 'sbom.cdx.json'),
    billOfMaterials({ ...sources, packages, debian: installedPackages(sources.debian) }),
  )

  const commands = join(root, 'usr/local/bin')
  mkdirSync(commands, { recursive: true })
  const link = (names: readonly string[], program: string): void => {
    for (const name of names) symlinkSync(`/app/dist/bin/${program}.js`, join(root, name))
  }
  link(['usr/local/bin/musterd', 'usr/local/bin/etcd', 'etcd'], 'musterd')
  link(['usr/local/bin/muster', 'usr/local/bin/etcdctl', 'etcdctl'], 'muster')
  makeReadableForAll(root)
}

/** What a bundle holds has to bring its terms along. */
function addLicence({ name, path }: NpmPackage, folder: string): void {
  const from = join(ROOT, path)
  for (const file of readdirSync(from).filter((one) => LICENCE.test(one))) {
    const to = join(folder, name.replace('/', '-'))
    mkdirSync(to, { recursive: true })
    copyFileSync(join(from, file), join(to, file))
  }
}

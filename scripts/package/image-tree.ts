/**
 * The files of the image, in three layers: `system/` (Node.js and what it needs of Debian), `muster/`, which alone changes from
 * release to release, so that an upgrade fetches little, and `user/`, which belongs to the user whom the image runs as.
 *
 * Owns: what stands where. The names and places of etcd's images are kept, since manifests and `docker exec` lines have them.
 * All that muster needs is in one folder, which users copy into their own images. The usual places have links into it.
 */
import { chmodSync, copyFileSync, cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { LICENCE, trim } from './application.ts'
import { billOfMaterials } from './bill-of-materials.ts'
import { debianFiles, debianLicences, installedPackages, loaderLink } from './debian-packages.ts'
import { bundledPackages, type NpmPackage, withDependencies } from './npm-packages.ts'
import { bindToOwnLibraries, compileLauncher, OWN } from './own-folder.ts'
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
  for (const { from, to, isForNode } of debianFiles(debian, arch)) {
    const place = isForNode ? join(OWN.libraries, basename(to)) : to
    put(from, place, 0o755)
    if (isForNode) link(root, to, place)
  }
  symlinkSync('dash', join(root, 'usr/bin/sh'))
  const [loader, program] = loaderLink(arch)
  mkdirSync(join(root, 'usr/lib64'))
  symlinkSync(program, join(root, loader))
  for (const name of ['bin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name))

  put(node.program, OWN.node, 0o755)
  bindToOwnLibraries(join(root, OWN.node), arch)
  stripProgram(join(root, OWN.node))
  link(root, 'usr/local/bin/node', OWN.node)
  put(node.licence, join(OWN.share, 'doc/nodejs/LICENSE'))
  put(osRelease, 'usr/lib/os-release')
  for (const path of debianLicences(debian)) put(join(debian, path), join(OWN.share, relative('usr/share', path)))
  // One link for each, since images that are built on this one add folders of their own beside them.
  for (const name of ['common-licenses', ...readdirSync(join(root, OWN.share, 'doc')).map((one) => `doc/${one}`)]) {
    link(root, join('usr/share', name), join(OWN.share, name))
  }
  // Where scanners look for packages in images that have no dpkg.
  for (const { name, paragraph } of installedPackages(debian)) write(`var/lib/dpkg/status.d/${name}`, `${paragraph}\n`)
  write('etc/passwd', `root:x:0:0:root:/root:/bin/sh\nnode:x:${LAYERS.user}:${LAYERS.user}::/home/node:/bin/sh\n`)
  write('etc/group', `root:x:0:\nnode:x:${LAYERS.user}:\n`)
  write('etc/nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files dns\n')
  symlinkSync('../usr/lib/os-release', join(root, 'etc/os-release'))
  // Node.js warns if the folder of the system's CAs is missing.
  for (const name of ['tmp', 'home/node', 'etc/ssl/certs']) mkdirSync(join(root, name), { recursive: true })
  makeReadableForAll(root)
  chmodSync(join(root, 'tmp'), 0o1777)
}

function addMuster(sources: ImageSources, root: string): void {
  const { application, arch } = sources
  const app = join(root, OWN.app)
  mkdirSync(app, { recursive: true })
  for (const name of ['package.json', 'dist/bin', 'dist/console']) {
    cpSync(join(application, name), join(app, name), { recursive: true })
  }
  for (const { path } of withDependencies(UNBUNDLED, application)) {
    cpSync(join(application, path), join(app, path), { recursive: true })
  }
  trim(join(app, 'node_modules'), arch)

  const doc = join(root, OWN.share, 'doc/musterd')
  mkdirSync(doc, { recursive: true })
  cpSync(join(ROOT, 'LICENSE'), join(doc, 'LICENSE'))
  const packages = bundledPackages()
  for (const one of packages) addLicence(one, join(doc, 'licences'))
  writeFileSync(
    join(doc, 'sbom.cdx.json'),
    billOfMaterials({ ...sources, packages, debian: installedPackages(sources.debian) }),
  )

  link(root, 'usr/share/doc/musterd', join(OWN.share, 'doc/musterd'))
  link(root, 'app', OWN.app)

  for (const [command, nameInEtcd] of Object.entries({ musterd: 'etcd', muster: 'etcdctl' })) {
    const script = join(OWN.app, `dist/bin/${command}.js`)
    compileLauncher(script, join(root, OWN.commands, command), arch)
    // Not to the launcher: in this image, a NODE_OPTIONS is meant for muster.
    for (const name of [`usr/local/bin/${command}`, `usr/local/bin/${nameInEtcd}`, nameInEtcd]) link(root, name, script)
  }
  makeReadableForAll(root)
}

/** Both paths are in the image. The link is relative, so that it also holds where a scanner has unpacked the layers. */
function link(root: string, path: string, target: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  symlinkSync(relative(dirname(join(root, path)), join(root, target)), join(root, path))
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

/**
 * What the image takes from Debian: the libraries of Node.js, a shell, and the small programs that scripts written for etcd's images call.
 *
 * Owns: the list, and finding the files. They come from a whole Debian (the first stage of the Dockerfile) or from a folder that
 * packages were unpacked in.
 */
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { openDebianArchive } from './debian-archive.ts'
import { ARCHITECTURES, type Architecture, run } from './platform.ts'

export const LOADERS: Readonly<Record<Architecture, string>> = {
  x64: 'ld-linux-x86-64.so.2',
  arm64: 'ld-linux-aarch64.so.1',
}

/** What Node.js and the native parts of packages need, by package. */
const NODE_LIBRARIES: Readonly<Record<string, readonly string[]>> = {
  libc6: ['libc.so.6', 'libdl.so.2', 'libm.so.6', 'libpthread.so.0'],
  'libgcc-s1': ['libgcc_s.so.1'],
  'libstdc++6': ['libstdc++.so.6'],
  libatomic1: ['libatomic.so.1'],
}
const LIBRARIES: Readonly<Record<string, readonly string[]>> = {
  ...NODE_LIBRARIES,
  libselinux1: ['libselinux.so.1'],
  'libpcre2-8-0': ['libpcre2-8.so.0'],
}
/** `sh` is Debian's name for dash. */
const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  dash: ['dash'],
  coreutils: 'cat cut date df du env head id ls mkdir rm seq sleep tail tr wc'.split(' '),
  grep: ['grep'],
  hostname: ['hostname'],
}
export const DEBIAN_PACKAGES: readonly string[] = [...Object.keys(LIBRARIES), ...Object.keys(PROGRAMS)]

export interface DebianFile {
  readonly from: string
  /** In the image. */
  readonly to: string
  readonly isForNode: boolean
}

export function debianFiles(root: string, arch: Architecture): readonly DebianFile[] {
  const { triplet } = ARCHITECTURES[arch]
  const forNode = [LOADERS[arch], ...Object.values(NODE_LIBRARIES).flat()]
  // Packages of this release still say /lib and /bin, which whole systems have as links to /usr.
  const find = (name: string, to: string): DebianFile => {
    const from = [join(root, 'usr', to), join(root, to)]
      .map((folder) => join(folder, name))
      .find((file) => existsSync(file))
    if (from === undefined) throw new Error(`${name} is missing in ${root}: the image needs it`)
    return { from, to: join('usr', to, name), isForNode: forNode.includes(name) }
  }
  return [
    ...[LOADERS[arch], ...Object.values(LIBRARIES).flat()].map((name) => find(name, `lib/${triplet}`)),
    ...Object.values(PROGRAMS)
      .flat()
      .map((name) => find(name, 'bin')),
  ]
}

/** Where every program for Linux looks for its loader, and what stands there: a link. */
export function loaderLink(arch: Architecture): readonly [path: string, target: string] {
  const loader = LOADERS[arch]
  const { triplet } = ARCHITECTURES[arch]
  return arch === 'x64'
    ? [`usr/lib64/${loader}`, `../lib/${triplet}/${loader}`]
    : [`usr/lib/${loader}`, `${triplet}/${loader}`]
}

export interface InstalledPackage {
  readonly name: string
  readonly version: string
  readonly arch: string
  /** The package that it was built from, which Debian's security team goes by. */
  readonly source: string
  /** As dpkg wrote it. */
  readonly paragraph: string
}

/** Those of the list, from dpkg's own records. */
export function installedPackages(root: string): readonly InstalledPackage[] {
  const paragraphs = readFileSync(join(root, 'var/lib/dpkg/status'), 'utf8').split(/\n\n+/)
  const all = paragraphs.map((paragraph) => {
    const field = (name: string): string => new RegExp(`^${name}: (.*)$`, 'm').exec(paragraph)?.[1] ?? ''
    const name = field('Package')
    const source = field('Source').replace(/ .*/, '') || name
    return { name, version: field('Version'), arch: field('Architecture'), source, paragraph: paragraph.trim() }
  })
  return DEBIAN_PACKAGES.map((name) => {
    const found = all.find((one) => one.name === name)
    if (found === undefined) throw new Error(`the package ${name} is not installed in ${root}: the image needs it`)
    return found
  })
}

/** Texts that the packages' terms are in: of each package, and those that they refer to. By their place, the same in the image. */
export function debianLicences(root: string): readonly string[] {
  // Of several packages with one text, all but one have a link.
  const own = DEBIAN_PACKAGES.map((name) => realpathSync(join(root, 'usr/share/doc', name, 'copyright')))
    .map((path) => relative(realpathSync(root), path))
    .filter((path, at, all) => all.indexOf(path) === at)
  const texts = own.map((path) => readFileSync(join(root, path), 'utf8'))
  const shared = texts.flatMap((text) => text.match(/usr\/share\/common-licenses\/[\w.+-]*\w/g) ?? [])
  return [...own, ...new Set(shared)]
}

/** Those of the list, unpacked for a kind of machine that this one need not be, with records as dpkg keeps them. */
export function unpackPackages(arch: Architecture, folder: string): string {
  const root = join(folder, 'root')
  const fetch = openDebianArchive(arch, folder)
  const unpack = (names: readonly string[]): readonly string[] => {
    const files = fetch(names)
    for (const file of files) run('dpkg-deb', ['--extract', file, root])
    return files.map((file) => run('dpkg-deb', ['--field', file]))
  }
  const records = unpack(DEBIAN_PACKAGES)
  // These have the terms of others: all of the compiler's libraries share one text, and many packages the usual licences.
  unpack(['base-files', /\bgcc-\d+-base\b/.exec(records.join())?.[0] ?? 'gcc-base'])
  mkdirSync(join(root, 'var/lib/dpkg'), { recursive: true })
  writeFileSync(join(root, 'var/lib/dpkg/status'), records.join('\n'))
  return root
}

/**
 * A Debian package made of a release's folder: `/usr/lib/musterd`, the two commands, a service with its user, settings and data.
 *
 * Owns: what stands where. Leaves to others: what is done at installation and removal (`debian/`, scripts as dpkg runs them).
 */
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ARCHITECTURES, type Architecture, makeReadableForAll, ROOT, run } from './platform.ts'

const FILES = join(import.meta.dirname, 'debian')
/** The unit and its settings: an example for machines without this package, too. */
const UNIT = join(ROOT, 'examples', 'systemd')
const SCRIPTS = ['postinst', 'prerm', 'postrm']

export interface DebianPackage {
  /** The release, whole. */
  readonly folder: string
  readonly arch: Architecture
  readonly version: string
  /** What is made. */
  readonly file: string
  /** An empty folder for what the package unpacks. */
  readonly root: string
}

export function makeDebianPackage({ folder, arch, version, file, root }: DebianPackage): void {
  const put = (from: string, to: string): void => {
    mkdirSync(dirname(join(root, to)), { recursive: true })
    cpSync(from, join(root, to), { recursive: true, verbatimSymlinks: true })
  }
  for (const name of ['app', 'bin', 'lib']) put(join(folder, name), `usr/lib/musterd/${name}`)
  // Debian's sh drops variables with a dot or a dash in their names, which `muster env` must pass on. An archive cannot count on bash.
  const tool = join(root, 'usr/lib/musterd/bin/muster')
  writeFileSync(tool, readFileSync(tool, 'utf8').replace('#!/bin/sh', '#!/bin/bash -p'))
  put(join(folder, 'doc'), 'usr/share/doc/musterd')
  put(join(folder, 'doc', 'LICENSE'), 'usr/share/doc/musterd/copyright')
  for (const name of readdirSync(UNIT).filter((one) => /\.(service|target|timer)$/.test(one)))
    put(join(UNIT, name), `usr/lib/systemd/system/${name}`)
  put(join(UNIT, 'musterd.env'), 'etc/default/musterd')
  mkdirSync(join(root, 'usr/bin'))
  // Not under etcd's names: they belong to Debian's own packages, which may be installed beside this one.
  for (const name of ['musterd', 'muster']) symlinkSync(`../lib/musterd/bin/${name}`, join(root, 'usr/bin', name))

  const kibibytes = Math.ceil(bytesBelow(root) / 1024)
  for (const name of SCRIPTS) {
    put(join(FILES, name), `DEBIAN/${name}`)
    chmodSync(join(root, 'DEBIAN', name), 0o755)
  }
  writeFileSync(join(root, 'DEBIAN/conffiles'), '/etc/default/musterd\n')
  writeFileSync(
    join(root, 'DEBIAN/control'),
    `Package: musterd
Version: ${version}
Architecture: ${ARCHITECTURES[arch].debian}
Maintainer: The authors of muster <root@localhost>
Installed-Size: ${kibibytes}
Depends: libc6 (>= 2.28), libgcc-s1, libstdc++6 (>= 8), passwd
Section: net
Priority: optional
Description: key-value store for service discovery that speaks the etcd v2 API
 A server, musterd, whose members keep the same data with the Raft protocol, and
 the tool muster, which has all commands of etcdctl for the API's version 2.
 The Node.js that both run on is in this package.
`,
  )
  makeReadableForAll(root)
  run('dpkg-deb', ['--root-owner-group', '-Zxz', '-z3', '--build', root, file])
}

function bytesBelow(folder: string): number {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  return entries
    .filter((entry) => entry.isFile())
    .reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0)
}

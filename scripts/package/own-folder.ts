/**
 * `/opt/muster`, the folder that runs in any image because it takes nothing from there: no loader, no library, no shell.
 *
 * Owns: its layout, and the two steps that need Debian's tools. Leaves to `image-tree.ts`: filling it.
 */
import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { LOADERS } from './debian-packages.ts'
import { ARCHITECTURES, type Architecture, run } from './platform.ts'

export const OWN = {
  commands: '/opt/muster/bin',
  /** Not beside the commands, so that their folder on a PATH hides no application's `node`. */
  node: '/opt/muster/libexec/node',
  libraries: '/opt/muster/lib',
  app: '/opt/muster/app',
  share: '/opt/muster/share',
} as const

export function bindToOwnLibraries(program: string, arch: Architecture): void {
  // Unlike the newer RUNPATH, an RPATH also holds for the native parts of packages, and for what the libraries need themselves.
  const libraries = ['--force-rpath', '--set-rpath', OWN.libraries]
  run('patchelf', ['--set-interpreter', join(OWN.libraries, LOADERS[arch]), ...libraries, program])
}

/** @param script Its path in the image. */
export function compileLauncher(script: string, target: string, arch: Architecture): void {
  mkdirSync(dirname(target), { recursive: true })
  run(`${ARCHITECTURES[arch].triplet}-gcc`, [
    ...'-std=c2x -Wall -Wextra -Werror -O1 -s -static -nostdlib -ffreestanding -fno-stack-protector'.split(' '),
    `-DNODE="${OWN.node}"`,
    `-DSCRIPT="${script}"`,
    join(import.meta.dirname, 'launcher.c'),
    '-o',
    target,
  ])
}

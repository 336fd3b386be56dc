/** Mounts a small dedicated disk for a member, which persists across the member's restarts. Requires root. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, statfsSync, writeFileSync } from 'node:fs'
import { onTestFinished } from 'vitest'

export function mountDisk(folder: string, mebibytes: number): void {
  mkdirSync(folder, { recursive: true })
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', folder])
  onTestFinished(() => void execFileSync('umount', ['--lazy', folder]))
}

export function resizeDisk(folder: string, mebibytes: number): void {
  execFileSync('mount', ['-o', `remount,size=${mebibytes}m`, folder])
}

export function freeMib(folder: string): number {
  const { bavail, bsize } = statfsSync(folder)
  return (bavail * bsize) / 2 ** 20
}

/** Writes a file that leaves so much of its disk free. */
export function fillDisk(file: string, leftMib = 0): void {
  writeFileSync(file, '')
  writeFileSync(file, Buffer.alloc((freeMib(file) - leftMib) * 2 ** 20))
}

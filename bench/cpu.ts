/**
 * Reads the resource usage of processes from the kernel: CPU time from /proc/PID/stat, resident memory from /proc/PID/statm, and disk
 * writes from /proc/PID/io. Linux only, like the numbers that the benchmark is compared with.
 */
import { readFileSync } from 'node:fs'

/** Clock ticks per second in /proc. The kernel ABI fixes this value on every architecture that Node.js runs on. */
const TICKS_PER_SECOND = 100
const PAGE_BYTES = 4096

/** CPU time of all given processes with all their threads, user and system, in microseconds. */
export function cpuMicros(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + ticksOf(pid), 0) * (1e6 / TICKS_PER_SECOND)
}

/** Resident memory of one process in bytes. */
export function residentBytes(pid: number): number {
  const pages = readFileSync(`/proc/${pid}/statm`, 'utf8').split(' ')[1]
  return Number(pages) * PAGE_BYTES
}

/** Memory that only this process uses, and that the kernel cannot drop. Excludes the program's code and mapped files. */
export function privateBytes(pid: number): number {
  return Number(/^Private_Dirty:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]) * 1024
}

/** Peak resident memory of one process in bytes. */
export function peakResidentBytes(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024
}

/** Bytes that one process has written to disk, in whole pages. Excludes the file system's journal. */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])
}

function ticksOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // The command name is in parentheses and may contain spaces. utime and stime are the 12th and 13th fields after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return Number(fields[11]) + Number(fields[12])
}

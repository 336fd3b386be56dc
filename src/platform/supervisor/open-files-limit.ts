/** Determines how many files this process may have open. */
import { readFileSync } from 'node:fs'
import process from 'node:process'

/**
 * Returns the process's open-file limit, or Infinity if it is unlimited or unknown.
 *
 * On Linux, reading `/proc` costs 0.1 ms. The fallback, `process.report`, costs at least 2 ms, and 80 ms with 5,000 connections, which an
 * embedding program may have.
 */
export function openFilesMax(): number {
  let softLimit: number
  try {
    softLimit = Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1])
  } catch {
    softLimit = limitFromProcessReport()
  }
  return Number.isNaN(softLimit) ? Number.POSITIVE_INFINITY : softLimit
}

function limitFromProcessReport(): number {
  const processReport: typeof process.report & { excludeNetwork?: boolean } = process.report
  const { excludeNetwork = false } = processReport
  // Otherwise the report blocks on a reverse DNS lookup for every connection.
  processReport.excludeNetwork = true
  try {
    const report = processReport.getReport() as { userLimits?: { open_files?: { soft?: number | 'unlimited' } } }
    return Number(report.userLimits?.open_files?.soft)
  } finally {
    processReport.excludeNetwork = excludeNetwork
  }
}

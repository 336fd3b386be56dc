/**
 * Measures CPU time, for tests that distinguish linear from quadratic work. Unlike wall time, CPU time does not grow while other processes
 * use the cores.
 */

/** Of this thread so far. */
export function cpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

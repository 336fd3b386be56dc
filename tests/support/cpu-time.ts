/** For tests that tell linear work from quadratic work. Unlike wall time, CPU time does not grow while others have the cores. */

/** Of this thread so far. */
export function cpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

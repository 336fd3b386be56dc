/** The DNS benchmark. It queries the addresses of each service, and checks that every response contains all of them. */
import { cpuMicros } from '../cpu.ts'
import { runDnsLoad } from '../dns-load.ts'
import type { DeploymentContext, MetricValues } from '../row.ts'
import { CONNECTIONS } from './replays.ts'
import { INSTANCES_PER_SERVICE, SERVICES } from './services.ts'

/** The offset of ANCOUNT, the number of answer records, in a DNS header. */
const ANCOUNT_OFFSET = 6

export async function lookUpServices({
  deployment: { dns, pids },
  workload,
  onWarmedUp,
}: DeploymentContext): Promise<MetricValues> {
  if (dns === undefined) throw new Error('these servers have no DNS')
  const questions = SERVICES.map((name) => ({ type: 'A', name: `${name}.service.${dns.domain}` }) as const)
  const load = { port: dns.port, questions, window: CONNECTIONS }
  await runDnsLoad(load, workload.warmUpSeconds * 1000)
  await onWarmedUp?.()
  let incorrect = 0
  const onResponse = (packet: Buffer): void => {
    if (packet.readUInt16BE(ANCOUNT_OFFSET) !== INSTANCES_PER_SERVICE) incorrect += 1
  }
  const fromMs = performance.now()
  const before = cpuMicros(pids)
  const responses = await runDnsLoad({ ...load, onResponse }, workload.seconds * 1000)
  if (incorrect > 0)
    throw new Error(`${incorrect} of ${responses} answers did not have ${INSTANCES_PER_SERVICE} addresses`)
  return { rate: (responses * 1000) / (performance.now() - fromMs), cpuMicros: (cpuMicros(pids) - before) / responses }
}

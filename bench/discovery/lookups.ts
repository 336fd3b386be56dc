/** Asks a server's DNS for the addresses of each service. Every answer must have all of them. */
import { cpuMicros } from '../cpu.ts'
import { answered } from '../dns-load.ts'
import type { SiteContext, Values } from '../row.ts'
import { CONNECTIONS } from './replays.ts'
import { PER_SERVICE, SERVICES } from './services.ts'

/** Where the header of a packet says how many records answer the question. */
const ANSWER_COUNT_AT = 6

export async function lookUpServices({ site: { dns, pids }, effort, onWarm }: SiteContext): Promise<Values> {
  if (dns === undefined) throw new Error('these servers have no DNS')
  const questions = SERVICES.map((name) => ({ type: 'A', name: `${name}.service.${dns.domain}` }) as const)
  const load = { port: dns.port, questions, window: CONNECTIONS }
  await answered(load, effort.warmUpSeconds * 1000)
  await onWarm?.()
  let wrong = 0
  const onAnswer = (packet: Buffer): void => {
    if (packet.readUInt16BE(ANSWER_COUNT_AT) !== PER_SERVICE) wrong += 1
  }
  const [fromMs, before] = [performance.now(), cpuMicros(pids)]
  const answers = await answered({ ...load, onAnswer }, effort.seconds * 1000)
  if (wrong > 0) throw new Error(`${wrong} of ${answers} answers did not have ${PER_SERVICE} addresses`)
  return { rate: (answers * 1000) / (performance.now() - fromMs), cpuMicros: (cpuMicros(pids) - before) / answers }
}

/** Runs a real single-node Consul on loopback, for comparing responses. It stops when the test ends. */
import { askConsul } from './consul-rig.ts'
import { eventually } from './eventually.ts'
import { freePort } from './free-port.ts'
import { startChild } from './scratch.ts'

/** @returns its URL. */
export async function startConsul(): Promise<string> {
  const [http, serf, server] = [await freePort(), await freePort(), await freePort()]
  const ports = `ports { http=${http} serf_lan=${serf} server=${server} dns=-1 grpc=-1 serf_wan=-1 }`
  const settings = `${ports} disable_update_check=true connect { enabled=false }`
  startChild('consul', ['agent', '-dev', '-bind', '127.0.0.1', '-hcl', settings])
  const url = `http://127.0.0.1:${http}`
  await eventually('Consul', async () => (await askConsul(url, 'catalog/service/consul')).body.length === 1)
  return url
}

/**
 * Parses the command lines and environment variables of a deployment, and relocates the deployment to this machine.
 *
 * Each host becomes a loopback address, each port a free port, and each absolute path a path under a scratch directory. Nothing else
 * changes.
 */
import { freePort } from './free-port.ts'

/** As a shell splits a line without escapes. */
export function wordsOf(line: string): readonly string[] {
  return line
    .split(' ')
    .filter((word) => word !== '')
    .map((word) => word.replace(/^'(.*)'$/, '$1'))
}

/** As systemd, a shell and `docker --env-file` read such lines between them. */
export function environmentOf(text: string): Record<string, string> {
  const lines = text.split('\n').map((line) => line.trim().replace(/^(export |Environment=)/, ''))
  return Object.fromEntries(
    lines.flatMap((line) => {
      const [, name, value] = /^"?([A-Z_0-9]+)=(.*)$/.exec(line) ?? []
      return name === undefined || value === undefined ? [] : [[name, value.replaceAll('"', '')]]
    }),
  )
}

/** What of a text's addresses is left to the defaults of etcd, as variables. */
export function defaultAddresses(text: string): Readonly<Record<string, string>> {
  const peer = 'http://localhost:2380'
  const client = 'http://localhost:2379'
  return {
    ...(/listen[-_]peer[-_]urls|peer[-_](bind[-_])?addr/i.test(text) ? {} : { MUSTER_LISTEN_PEER_URLS: peer }),
    ...(/advertise[-_]peer[-_]urls|peer[-_](bind[-_])?addr/i.test(text)
      ? {}
      : { MUSTER_INITIAL_ADVERTISE_PEER_URLS: peer }),
    ...(/client[-_]urls|addr[ =]/i.test(text)
      ? {}
      : { MUSTER_LISTEN_CLIENT_URLS: client, MUSTER_ADVERTISE_CLIENT_URLS: client }),
  }
}

/** Where the machines of one deployment are on this one. */
export class Relocation {
  /** Hosts of the texts; a key of the deployment may have a number behind it, for several processes on one machine. */
  readonly #hosts: readonly string[]
  readonly #folder: string
  readonly #ports = new Map<string, number>()

  constructor(machines: readonly string[], folder: string) {
    this.#hosts = [...new Set(machines.map(hostOf))]
    this.#folder = folder
  }

  /** The folder that is `/` for one machine. */
  rootOf(machine: string): string {
    return `${this.#folder}/${machine.replace(':', '-')}`
  }

  /** A text of `machine`, moved. */
  async move(machine: string, text: string): Promise<string> {
    const own = hostOf(machine)
    const addresses = [...text.matchAll(/([\w.-]+):(\d{4,5})(?!\d)/g)]
    const moved = new Map<string, string>()
    for (const [whole, host = '', port = ''] of addresses) {
      const isOwn = ['localhost', '127.0.0.1', '0.0.0.0'].includes(host)
      if (!isOwn && !this.#hosts.includes(host)) continue
      const address = host === '0.0.0.0' ? this.#addressOf(own) : isOwn ? '127.0.0.1' : this.#addressOf(host)
      moved.set(whole, `${address}:${await this.#port(isOwn ? own : host, port)}`)
    }
    return text
      .replace(/([\w.-]+):(\d{4,5})(?!\d)/g, (whole) => moved.get(whole) ?? whole)
      .replace(/\b0\.0\.0\.0\b/g, this.#addressOf(own))
      .replace(/(?<=[\s="'])\/(?=[a-z])/g, `${this.rootOf(machine)}/`)
  }

  #addressOf(host: string): string {
    return host === 'localhost' || host === '127.0.0.1' ? '127.0.0.1' : `127.0.0.${this.#hosts.indexOf(host) + 2}`
  }

  async #port(host: string, port: string): Promise<number> {
    const key = `${host} ${port}`
    const free = this.#ports.get(key) ?? (await freePort())
    this.#ports.set(key, free)
    return free
  }
}

function hostOf(machine: string): string {
  return machine.replace(/:\d+$/, '')
}

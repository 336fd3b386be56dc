/**
 * Translates the address flags of etcd before 2.0 into URLs: `-addr HOST:PORT`, `-bind-addr HOST[:PORT]`, and their `-peer-` equivalents.
 *
 * As in 0.4, if only the advertised address is given, the member listens on all addresses at that port, because inside a container the
 * advertised address is not a local one. A loopback address stays on loopback.
 */
import type { OptionSetting } from './settings.ts'

interface LegacyAddressFlags {
  readonly addr: string
  readonly bind: string
  readonly advertise: string
  readonly listen: string
  readonly certFile: string
  readonly port: string
}

const LEGACY_FLAGS: readonly LegacyAddressFlags[] = [
  {
    addr: 'addr',
    bind: 'bind-addr',
    advertise: 'advertise-client-urls',
    listen: 'listen-client-urls',
    certFile: 'cert-file',
    port: '4001',
  },
  {
    addr: 'peer-addr',
    bind: 'peer-bind-addr',
    advertise: 'initial-advertise-peer-urls',
    listen: 'listen-peer-urls',
    certFile: 'peer-cert-file',
    port: '7001',
  },
]

const LOOPBACK = /^(127\.[0-9.]+|localhost|\[::1\])$/
const WILDCARD_ADDRESS = /^(0\.0\.0\.0|\[::\]|)$/

/** Replaces the old settings by new ones, where the new ones were not given. */
export function translateAddresses(settings: Map<string, OptionSetting>): void {
  for (const flags of LEGACY_FLAGS) {
    const addr = nonEmptySetting(settings, flags.addr)
    const bind = nonEmptySetting(settings, flags.bind)
    settings.delete(flags.addr)
    settings.delete(flags.bind)
    const source = addr ?? bind
    if (source === undefined) continue
    const scheme = settings.has(flags.certFile) ? 'https' : 'http'
    const [host, port] = splitHostPort(addr?.text ?? '', flags.port)
    const [bindHost, bindPort] = splitHostPort(bind?.text ?? '', port)
    const listenHost = bind !== undefined && bindHost !== '' ? bindHost : LOOPBACK.test(host) ? host : '0.0.0.0'
    const advertiseHost = addr !== undefined ? host : WILDCARD_ADDRESS.test(bindHost) ? 'localhost' : bindHost
    const advertise = `${scheme}://${advertiseHost}:${addr !== undefined ? port : bindPort}`
    if (!settings.has(flags.advertise)) settings.set(flags.advertise, { ...source, text: advertise })
    const listen = `${scheme}://${listenHost}:${bindPort}`
    if (!settings.has(flags.listen)) settings.set(flags.listen, { ...(bind ?? source), text: listen })
  }
}

/** An empty value counts as not set. */
function nonEmptySetting(settings: ReadonlyMap<string, OptionSetting>, flag: string): OptionSetting | undefined {
  const setting = settings.get(flag)
  return setting?.text === '' ? undefined : setting
}

/** Drops any scheme. `port` is the default if the text has none. */
function splitHostPort(text: string, port: string): readonly [string, string] {
  const bare = text.replace(/^[a-z]+:\/\//i, '').replace(/\/$/, '')
  const at = bare.lastIndexOf(':')
  return at < 0 || bare.endsWith(']') ? [bare, port] : [bare.slice(0, at), bare.slice(at + 1)]
}

/**
 * Parses a store URI in Registrator's syntax, `etcd://host:port,host:port/prefix`, into endpoints, a layout, and a prefix or domain.
 *
 * The schemes `etcds` and `skydns2s` use TLS.
 */
import { RegisterError } from '../../catalog/errors.ts'
import type { LayoutName } from '../../catalog/layouts/layout.ts'

export interface RegistryUri {
  readonly layout: LayoutName
  /** Client URLs. If empty, the endpoints come from the other settings. */
  readonly endpoints: readonly string[]
  /** The services directory. Undefined for SkyDNS. */
  readonly prefix: string | undefined
  /** The SkyDNS domain. Undefined means the default. */
  readonly domain: string | undefined
}

const SCHEMES: Readonly<Record<string, { readonly layout: LayoutName; readonly scheme: string }>> = {
  etcd: { layout: 'registrator', scheme: 'http' },
  etcds: { layout: 'registrator', scheme: 'https' },
  skydns2: { layout: 'skydns2-plain', scheme: 'http' },
  skydns2s: { layout: 'skydns2-plain', scheme: 'https' },
}

/** Without a path, services are stored at the root, as with the original Registrator. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function parseRegistry(text: string): RegistryUri {
  const match = /^([a-z0-9]+):\/\/([^/?#]*)(\/[^?#]*)?(?:[?#].*)?$/i.exec(text.trim())
  const known = SCHEMES[match?.[1]?.toLowerCase() ?? '']
  if (match === null || known === undefined) {
    const schemes = Object.keys(SCHEMES).map((scheme) => `${scheme}://`)
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_SETTINGS',
      `"${text}" is not a registry URI: expected HOST:PORT/PREFIX after one of ${schemes.join(', ')}`,
    )
  }
  const path = `/${tryDecodePath(match[3] ?? '')
    .split('/')
    .filter((part) => part !== '')
    .join('/')}`
  const hosts = (match[2] ?? '').split(',').filter((host) => host !== '')
  const isDomain = known.layout === 'skydns2-plain'
  return {
    layout: known.layout,
    endpoints: hosts.map((host) => `${known.scheme}://${/:\d+$/.test(host) ? host : `${host}:2379`}`),
    prefix: isDomain ? undefined : path,
    domain: isDomain && path !== '/' ? path.slice(1) : undefined,
  }
}

function tryDecodePath(path: string): string {
  try {
    return decodeURIComponent(path)
  } catch {
    return path
  }
}

/**
 * The layouts `backends` (docker-register), `vulcand` and `traefik1`, which configure proxies that read the etcd v2 API.
 *
 * The paths are the defaults of these programs. Each name must be a single path segment.
 */
import { createHash } from 'node:crypto'
import { formatAddress, sanitizeName } from '../names.ts'
import { isRoutable, type ServiceInstance } from '../record.ts'
import type { Layout } from './layout.ts'

/** docker-register uses ids of this length, like a container's short id. */
const SHORT_ID_CHARS = 12

export const backendsLayout: Layout = (instance, { exposedPort }) => {
  if (!isRoutable(instance)) return []
  const directory = `/backends/${sanitizeName(instance.name)}`
  const shortId = createHash('sha256').update(instance.id).digest('hex').slice(0, SHORT_ID_CHARS)
  return [
    { path: `${directory}/port`, value: String(exposedPort), kind: 'serviceWide' },
    { path: `${directory}/${shortId}`, value: formatAddress(instance), kind: 'instance', identifiesOwner: true },
  ]
}

export const vulcandLayout: Layout = (instance) => {
  if (!isRoutable(instance)) return []
  const directory = `/vulcand/backends/${sanitizeName(instance.name)}`
  return [
    { path: `${directory}/backend`, value: '{"Type":"http"}', kind: 'permanent' },
    {
      path: `${directory}/servers/${toPathSegment(instance.id)}`,
      value: JSON.stringify({ URL: urlOf(instance) }),
      kind: 'instance',
      identifiesOwner: true,
    },
  ]
}

/** Traefik treats a directory without `url` as a broken server. So the directory has the TTL, and expires as a whole. */
export const traefik1Layout: Layout = (instance) => {
  if (!isRoutable(instance)) return []
  const directory = `/traefik/backends/${sanitizeName(instance.name)}/servers/${toPathSegment(instance.id)}`
  return [
    { path: directory, value: '', kind: 'directory' },
    { path: `${directory}/weight`, value: String(instance.weight), kind: 'inDirectory' },
    { path: `${directory}/url`, value: urlOf(instance), kind: 'inDirectory', identifiesOwner: true },
  ]
}

function toPathSegment(id: string): string {
  return id.replaceAll('/', '-')
}

function urlOf(instance: ServiceInstance): string {
  const scheme = instance.attrs['scheme'] ?? 'http'
  return `${/^[a-z][a-z0-9+.-]*$/.test(scheme) ? scheme : 'http'}://${formatAddress(instance)}`
}

/**
 * State shared by all pages: the list of clusters, the selected cluster, the open page, and the read-only flag.
 *
 * The route is in the URL fragment: `#/PAGE/REST`, or `#CLUSTER/PAGE/REST` with several clusters.
 */
import { computed, signal } from '@preact/signals'
import { type ClusterTarget, loginOf, setLogin, userNameOf } from './api/http.ts'

interface ConsoleSettings {
  readonly mode: 'on' | 'read-only'
  /** If undefined, the console shows the cluster of the member that serves it. Each `base` is relative to the console's URL. */
  readonly clusters?: readonly ClusterTarget[]
}

const LOCAL_CLUSTER: ClusterTarget = { name: '', base: new URL('../../', document.baseURI).pathname }

export const clusters = signal<readonly ClusterTarget[]>([LOCAL_CLUSTER])
export const isReadOnly = signal(false)
const hash = signal(location.hash)
addEventListener('hashchange', () => {
  hash.value = location.hash
})

/** Incremented when the user or their permissions change, so that components which depend on permissions reload their data. */
export const loginVersion = signal(0)

const route = computed(() => {
  const [name = '', page = '', ...segments] = hash.value.slice(1).split('/').map(decodeSegment)
  return { name, page, rest: segments }
})

export const cluster = computed(
  () => clusters.value.find(({ name }) => name === route.value.name) ?? clusters.value[0] ?? LOCAL_CLUSTER,
)
/** The name of the open page. Empty for the default page. */
export const page = computed(() => route.value.page)
/** The route segments after the page name, such as the segments of a key's path. */
export const routeSegments = computed(() => route.value.rest)
/** The name of the logged-in user, or undefined for a guest. */
export const user = computed(() => {
  loginVersion.value
  const login = loginOf(cluster.value)
  return login === undefined ? undefined : userNameOf(login)
})

/** A new password or token of the same user reloads nothing, so that unsaved work stays. */
export function logIn(login: string | undefined): void {
  const isSameUser = login !== undefined && userNameOf(login) === user.value
  setLogin(cluster.value, login)
  if (!isSameUser) loginVersion.value += 1
}

/**
 * Reloads the page without the login, which is the only sure way to discard all data loaded with it. The login goes first, so that it is
 * gone even if the user stays for the sake of an unsaved edit.
 */
export function logOut(): void {
  logIn(undefined)
  location.reload()
}

/** Builds the link to a page. */
export function hrefOf(page: string, segments: readonly string[] = [], target: ClusterTarget = cluster.value): string {
  return `#${[target.name, page, ...segments].map(encodeURIComponent).join('/')}`
}

/** Loads the console's settings from the server. */
export async function loadSettings(): Promise<void> {
  const response = await fetch('settings.json', { cache: 'no-store' })
  const settings = (await response.json()) as ConsoleSettings
  isReadOnly.value = settings.mode === 'read-only'
  if (settings.clusters === undefined) return
  clusters.value = settings.clusters.map(({ name, base }) => ({ name, base: new URL(base, document.baseURI).pathname }))
}

/** Decodes a URL segment. A segment with an invalid percent escape is returned unchanged. */
function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

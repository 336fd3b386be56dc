/**
 * The frame around every page: where one can go, which cluster is shown, who is logged in.
 *
 * Owns: the list of pages, each of which is loaded when it is first opened, and that one which fails leaves the frame standing. Leaves to
 * others: what is on them (`pages/`).
 */
import { signal, useSignal, useSignalEffect } from '@preact/signals'
import { Component, type ComponentChildren, type ComponentType } from 'preact'
import { askJson, setLoginOffer } from './api/http.ts'
import { endWaiting, LoginDialog, offerLogin, waiting } from './parts/login.tsx'
import { Notice } from './parts/notice.tsx'
import { isStale, StaleWarning } from './parts/stale.tsx'
import { cluster, clusters, hrefOf, isReadOnly, logins, logOut, page, user } from './state.ts'

interface PageEntry {
  readonly name: string
  readonly title: string
  /** The page that leads to it, if the navigation does not. It has that page's styles. */
  readonly parent?: string
  load(): Promise<ComponentType>
}

const PAGES: readonly PageEntry[] = [
  { name: 'cluster', title: 'Cluster', load: async () => (await import('./pages/cluster/page.tsx')).ClusterPage },
  { name: 'keys', title: 'Keys', load: async () => (await import('./pages/keys/page.tsx')).KeysPage },
  { name: 'services', title: 'Services', load: async () => (await import('./pages/services/page.tsx')).ServicesPage },
  {
    name: 'service',
    title: 'Service',
    parent: 'services',
    load: async () => (await import('./pages/services/one/page.tsx')).ServicePage,
  },
  { name: 'rollouts', title: 'Rollouts', load: async () => (await import('./pages/rollouts/page.tsx')).RolloutsPage },
  { name: 'live', title: 'Live', load: async () => (await import('./pages/live/page.tsx')).LivePage },
  { name: 'users', title: 'Users', load: async () => (await import('./pages/users/page.tsx')).UsersPage },
]
const FIRST = PAGES[0] as PageEntry

/** Counts up when the page has to begin anew, for somebody else looks at it. */
const beginnings = signal(0)

setLoginOffer(offerLogin)

export function Shell() {
  const shown = useSignal<{ readonly entry: PageEntry; readonly Page: ComponentType } | undefined>(undefined)
  const problem = useSignal('')
  useSignalEffect(() => {
    const entry = PAGES.find(({ name }) => name === page.value) ?? FIRST
    document.title = `${entry.title} · ${cluster.value.name || 'muster'}`
    // Pages may arrive in another order than they were asked for.
    let isWanted = true
    entry.load().then(
      (Page) => {
        if (!isWanted) return
        shown.value = { entry, Page }
        problem.value = ''
      },
      (error: unknown) => {
        if (isWanted) problem.value = `This page could not be loaded: ${messageOf(error)}. Reload to try again.`
      },
    )
    return () => {
      isWanted = false
    }
  })
  const current = shown.value
  const section = current?.entry.parent ?? current?.entry.name
  return (
    <>
      {/* No link: the address after # says which page is open. */}
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to content
      </button>
      <header class="top">
        <a class="brand" href={hrefOf(FIRST.name)}>
          <img src="icon.svg" alt="" width="24" height="24" />
          <span>muster</span>
        </a>
        {clusters.value.length > 1 && <ClusterChoice />}
        <nav aria-label="Pages">
          {PAGES.filter(({ parent }) => parent === undefined).map(({ name, title }) => (
            <a key={name} href={hrefOf(name)} aria-current={section === name ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <Who />
      </header>
      <StaleWarning />
      <main id="main" data-page={section} data-stale={isStale.value ? '' : undefined} tabIndex={-1}>
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        {current !== undefined && (
          <Fence key={`${cluster.value.base} ${current.entry.name} ${beginnings.value}`}>
            <current.Page />
          </Fence>
        )}
      </main>
    </>
  )
}

/** Who is logged in, and the way in and out. A cluster that asks nobody who they are has neither. */
function Who() {
  const isAsked = useSignal(false)
  const hasUsers = useSignal(false)
  useSignalEffect(() => {
    logins.value
    const of = cluster.value
    askJson<{ readonly enabled: boolean }>(of, 'v2/auth/enable').then(
      ({ enabled }) => {
        if (of === cluster.peek()) hasUsers.value = enabled
      },
      () => {},
    )
  })
  const close = (): void => {
    // Where requests waited for the login the page goes on; else it shows what a guest may see, and begins anew.
    if (waiting.value === undefined && user.value !== undefined) beginnings.value += 1
    isAsked.value = false
    endWaiting()
  }
  return (
    <div class="who">
      {isReadOnly.value && <span class="tag">read-only</span>}
      {user.value !== undefined && (
        <button type="button" class="plain" onClick={logOut} title={`Log out ${user.value}`}>
          <span class="user">{user.value}</span>· log out
        </button>
      )}
      {user.value === undefined && hasUsers.value && (
        <button
          type="button"
          class="plain"
          onClick={() => {
            isAsked.value = true
          }}
        >
          Log in
        </button>
      )}
      {(isAsked.value || waiting.value !== undefined) && <LoginDialog onClose={close} />}
    </div>
  )
}

function ClusterChoice() {
  return (
    <select
      aria-label="Cluster"
      value={cluster.value.name}
      onChange={({ currentTarget }) => {
        const chosen = clusters.value.find(({ name }) => name === currentTarget.value)
        if (chosen !== undefined)
          location.hash = hrefOf(PAGES.find(({ name }) => name === page.value)?.parent ?? page.value, [], chosen)
      }}
    >
      {clusters.value.map(({ name }) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  )
}

/** Keeps the failure of a page to itself. */
class Fence extends Component<{ readonly children: ComponentChildren }, { readonly problem: string }> {
  override state = { problem: '' }

  override componentDidCatch(error: unknown): void {
    this.setState({ problem: messageOf(error) })
  }

  override render() {
    const { problem } = this.state
    if (problem === '') return this.props.children
    return (
      <>
        <Notice kind="bad">This page has failed: {problem}. The others still work.</Notice>
        <div>
          <button type="button" onClick={() => location.reload()}>
            Reload
          </button>
        </div>
      </>
    )
  }
}

/** What went wrong, without a full stop. */
function messageOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\.$/, '')
}

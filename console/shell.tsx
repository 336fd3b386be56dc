/**
 * The layout around every page: the navigation, the cluster selector and the login status.
 *
 * Each page in `pages/` runs inside an error boundary so that its failure does not break the layout.
 */

import { computed, signal, useSignal, useSignalEffect } from '@preact/signals'
import type { ComponentChildren, ComponentType } from 'preact'
import { useErrorBoundary } from 'preact/hooks'
import { setLoginPrompt } from './api/http.ts'
import { ClusterPage } from './pages/cluster/page.tsx'
import { KeysPage } from './pages/keys/page.tsx'
import { LivePage } from './pages/live/page.tsx'
import { RolloutsPage } from './pages/rollouts/page.tsx'
import { ServicesPage } from './pages/services/page.tsx'
import { ServicePage } from './pages/services/single-service/page.tsx'
import { UsersPage } from './pages/users/page.tsx'
import { setting } from './parts/hooks.ts'
import { LoginDialog, pendingLogin, promptForLogin } from './parts/login.tsx'
import { Notice } from './parts/notice.tsx'
import { isStale, StaleWarning } from './parts/stale.tsx'
import { hasAuth } from './permissions.ts'
import { cluster, clusters, hrefOf, isReadOnly, logOut, page, user } from './state.ts'

interface PageEntry {
  readonly name: string
  readonly title: string
  /** For a page that is not in the navigation, the page that links to it. It uses that page's styles. */
  readonly parent?: string
  readonly Page: ComponentType
}

const PAGES: readonly PageEntry[] = [
  { name: 'cluster', title: 'Cluster', Page: ClusterPage },
  { name: 'keys', title: 'Keys', Page: KeysPage },
  { name: 'services', title: 'Services', Page: ServicesPage },
  { name: 'service', title: 'Service', parent: 'services', Page: ServicePage },
  { name: 'rollouts', title: 'Rollouts', Page: RolloutsPage },
  { name: 'live', title: 'Live', Page: LivePage },
  { name: 'users', title: 'Users', Page: UsersPage },
]
const DEFAULT_PAGE = PAGES[0] as PageEntry

const currentPage = computed(() => PAGES.find(({ name }) => name === page.value) ?? DEFAULT_PAGE)

/** Incremented to remount the current page after a different user has logged in. */
const remountCount = signal(0)

setLoginPrompt(promptForLogin)

export function Shell() {
  useSignalEffect(() => {
    document.title = `${currentPage.value.title} · ${cluster.value.name || 'muster'}`
  })
  const current = currentPage.value
  const section = current.parent ?? current.name
  return (
    <>
      {/* This is a button instead of a link, because the URL fragment selects the page. */}
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to content
      </button>
      <header class="top">
        <a class="brand" href={hrefOf(DEFAULT_PAGE.name)}>
          <img src="icon.svg" alt="" width="24" height="24" />
          <span>muster</span>
        </a>
        {clusters.value.length > 1 && <ClusterSelect />}
        <nav aria-label="Pages">
          {PAGES.filter(({ parent }) => parent === undefined).map(({ name, title }) => (
            <a key={name} href={hrefOf(name)} aria-current={section === name ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <LoginStatus />
      </header>
      <StaleWarning />
      <main id="main" data-page={section} data-stale={isStale.value ? '' : undefined} tabIndex={-1}>
        <ErrorBoundary key={`${cluster.value.base} ${current.name} ${remountCount.value}`}>
          <current.Page />
        </ErrorBoundary>
      </main>
    </>
  )
}

/** Shows the logged-in user and the login or logout button. Shows neither if the cluster has auth disabled. */
function LoginStatus() {
  const isLoginOpen = useSignal(false)
  const close = (keepsPage: boolean): void => {
    if (!keepsPage) remountCount.value += 1
    isLoginOpen.value = false
  }
  return (
    <div class="who">
      {isReadOnly.value && <span class="tag">read-only</span>}
      {user.value !== undefined && pendingLogin.value === undefined && (
        <button type="button" class="plain" onClick={logOut} title={`Log out ${user.value}`}>
          <span class="user">{user.value}</span>· log out
        </button>
      )}
      {user.value === undefined && hasAuth.value && (
        <button type="button" class="plain" onClick={setting(isLoginOpen, true)}>
          Log in
        </button>
      )}
      {(isLoginOpen.value || pendingLogin.value !== undefined) && <LoginDialog onClose={close} />}
    </div>
  )
}

function ClusterSelect() {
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

/** Shows an error message in place of a page that has thrown. */
function ErrorBoundary({ children }: { readonly children: ComponentChildren }) {
  const [error] = useErrorBoundary()
  if (error === undefined) return <>{children}</>
  return (
    <Notice kind="bad">
      This page has failed: {messageOf(error)}. The others still work.{' '}
      <button type="button" onClick={() => location.reload()}>
        Reload
      </button>
    </Notice>
  )
}

/** The error's message without its final full stop. */
function messageOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\.$/, '')
}

/**
 * The Keys page, with the tree on the left and the selected key on the right. The URL names the selected key, and session.ts holds the
 * page's data.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { parentOf } from '../../../src/document/node.ts'
import { Notice } from '../../parts/notice.tsx'
import { ReadablePaths } from '../../parts/readable-paths.tsx'
import { useWatchStatus } from '../../parts/stale.tsx'
import { hasRoleOrRoot, mayWriteBelow, readablePaths } from '../../permissions.ts'
import { shouldFocusSearch } from '../../shortcuts.ts'
import { cluster, hrefOf, loginVersion, routeSegments, user } from '../../state.ts'
import { KeyDetail } from './detail.tsx'
import { pathOf, segmentsOf } from './paths.ts'
import { Search } from './search.tsx'
import { KeysSession } from './session.ts'
import { Tree } from './tree.tsx'

export function KeysPage() {
  // Remount on each login, because another user may see different keys.
  return <KeyBrowser key={loginVersion.value} />
}

function KeyBrowser() {
  const session = useMemo(() => new KeysSession(cluster.value), [])
  useEffect(() => () => session.close(), [])
  const path = pathOf(routeSegments.value.filter((name) => name !== ''))
  // Use a layout effect. If this ran a frame later, the buttons would briefly act on the previously selected key.
  useLayoutEffect(() => {
    session.select(path).catch(console.error)
  }, [path])
  useWatchStatus(session.isConnected)
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (shouldFocusSearch.peek()) field.current?.focus()
    shouldFocusSearch.value = false
  }, [])
  const query = useSignal('')
  const selected = session.selected.value
  const directory = selected.kind === 'found' && selected.node.dir !== true ? parentOf(selected.path) : selected.path
  /** Each search has a new `id`, so that it never shows the answer of an earlier one. */
  const search = useSignal<{ readonly id: number; readonly directory: string } | undefined>(undefined)
  /** While a hit is open, the next search covers the directory in which it was found. */
  const hit = useRef({ key: '', directory: '' })
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    if (query.value.startsWith('/')) location.hash = hrefOf('keys', segmentsOf(query.value))
    else if (query.value !== '') {
      const id = (search.value?.id ?? 0) + 1
      search.value = { id, directory: hit.current.key === path ? hit.current.directory : directory }
    }
  }
  const running = search.value
  const isEmpty = session.rows.value.length === 1 && path === '/' && selected.kind === 'found'
  return (
    <>
      <h1 class="offscreen">Keys</h1>
      {session.errorMessage.value !== '' && <Notice kind="bad">{session.errorMessage.value}</Notice>}
      <div class="keys">
        <section class="side" aria-label="All keys">
          <search>
            <form class="bar" onSubmit={submit}>
              <input
                ref={field}
                type="search"
                aria-label="Search, or open a path"
                placeholder="Search, or type a /path"
                spellcheck={false}
                value={query.value}
                onInput={({ currentTarget }) => {
                  query.value = currentTarget.value
                  if (query.value === '' || query.value.startsWith('/')) search.value = undefined
                }}
              />
              <button type="submit">Go</button>
            </form>
          </search>
          <ReadablePaths page="keys" paths={readablePaths.value} />
          {running !== undefined ? (
            <Search
              key={running.id}
              session={session}
              directory={running.directory}
              query={query.value}
              onOpen={(key) => {
                hit.current = { key, directory: running.directory }
              }}
            />
          ) : session.isAccessDenied.value ? (
            <NoAccessNotice />
          ) : (
            <Tree session={session} />
          )}
          {hasRoleOrRoot(BUILT_IN_ROLES.backup) && (
            <label class="check">
              <input
                type="checkbox"
                checked={session.showsHidden.value}
                onChange={({ currentTarget }) => session.setShowsHidden(currentTarget.checked)}
              />
              Hidden keys
            </label>
          )}
        </section>
        <div class="open">
          {isEmpty && <EmptyStoreNotice />}
          <KeyDetail session={session} />
        </div>
      </div>
    </>
  )
}

function NoAccessNotice() {
  if (user.value !== undefined && readablePaths.value.length > 0) return null
  return (
    <Notice kind="warn">
      {user.value === undefined
        ? 'Log in to see the keys.'
        : `${user.value} may not list these keys. Type the path of one that this user may see.`}
    </Notice>
  )
}

function EmptyStoreNotice() {
  const address = new URL(cluster.value.base, location.origin).href
  return (
    <Notice kind="good">
      There are no keys yet.{' '}
      {!mayWriteBelow('/') ? 'Write the first one' : 'Create the first one with New, or write it'} from a shell:{' '}
      <code>curl -X PUT {address}v2/keys/greeting -d value=hello</code>. It appears here at once.
    </Notice>
  )
}

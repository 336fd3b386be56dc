/**
 * The key space: the tree on the left, the open key on the right. The address names the open key.
 *
 * Leaves to others: what is known of the store (session.ts).
 */

import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { hasRole, mayWriteBelow, readablePaths } from '../../me.ts'
import { Notice } from '../../parts/notice.tsx'
import { Readable } from '../../parts/readable.tsx'
import { useWatch } from '../../parts/stale.tsx'
import { wantsSearch } from '../../shortcuts.ts'
import { cluster, hrefOf, logins, rest, user } from '../../state.ts'
import { Detail } from './detail.tsx'
import { namesOf, parentOf, pathOf } from './paths.ts'
import { Search } from './search.tsx'
import { KeysSession } from './session.ts'
import { Tree } from './tree.tsx'

export function KeysPage() {
  // Another user may see other keys: everything is asked anew.
  return <Keys key={logins.value} />
}

function Keys() {
  const session = useMemo(() => new KeysSession(cluster.value), [])
  useEffect(() => () => session.end(), [])
  const path = pathOf(rest.value.filter((name) => name !== ''))
  // Not a frame later: until then, the buttons would act on the key that was open before.
  useLayoutEffect(() => {
    session.show(path).catch(console.error)
  }, [path])
  useWatch(session.isConnected)
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (wantsSearch.peek()) field.current?.focus()
    wantsSearch.value = false
  }, [])
  const words = useSignal('')
  const opened = session.opened.value
  const directory = opened.kind === 'there' && opened.node.dir !== true ? parentOf(opened.path) : opened.path
  /** Where the search under way began: opening what it found does not begin another. */
  const searched = useSignal<string | undefined>(undefined)
  const isEmpty = session.rows.value.length === 1 && path === '/' && opened.kind === 'there'
  return (
    <>
      <h1 class="offscreen">Keys</h1>
      {session.problem.value !== '' && <Notice kind="bad">{session.problem.value}</Notice>}
      <div class="keys">
        <section class="side" aria-label="All keys">
          <search>
            <form
              class="bar"
              onSubmit={(event) => {
                event.preventDefault()
                if (words.value.startsWith('/')) location.hash = hrefOf('keys', namesOf(words.value))
                else searched.value = words.value === '' ? undefined : directory
              }}
            >
              <input
                ref={field}
                type="search"
                aria-label="Search, or open a path"
                placeholder="Search, or type a /path"
                spellcheck={false}
                value={words.value}
                onInput={({ currentTarget }) => {
                  words.value = currentTarget.value
                  if (words.value === '') searched.value = undefined
                }}
              />
              <button type="submit">Go</button>
            </form>
          </search>
          <Readable page="keys" paths={readablePaths.value} />
          {searched.value !== undefined && !words.value.startsWith('/') ? (
            <Search session={session} directory={searched.value} words={words.value} />
          ) : session.isRefused.value ? (
            <Refused />
          ) : (
            <Tree session={session} />
          )}
          {hasRole(BUILT_IN_ROLES.backup) && (
            <label class="check">
              <input
                type="checkbox"
                checked={session.showsHidden.value}
                onChange={({ currentTarget }) => session.setHidden(currentTarget.checked)}
              />
              Hidden keys
            </label>
          )}
        </section>
        <div class="open">
          {isEmpty && <Empty />}
          <Detail session={session} />
        </div>
      </div>
    </>
  )
}

function Refused() {
  if (user.value !== undefined && readablePaths.value.length > 0) return null
  return (
    <Notice kind="look">
      {user.value === undefined
        ? 'Log in to see the keys.'
        : `${user.value} may not list these keys. Type the path of one that this user may see.`}
    </Notice>
  )
}

function Empty() {
  const address = new URL(cluster.value.base, location.origin).href
  return (
    <Notice kind="good">
      There are no keys yet.{' '}
      {!mayWriteBelow('/') ? 'Write the first one' : 'Create the first one with New, or write it'} from a shell:{' '}
      <code>curl -X PUT {address}v2/keys/greeting -d value=hello</code>. It appears here at once.
    </Notice>
  )
}

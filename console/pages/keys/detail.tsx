/** What is known of the open key or directory, and what can be done with it. */

import type { ComponentChildren } from 'preact'
import { moment } from '../../format.ts'
import { mayWrite, readablePaths } from '../../me.ts'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { Actions, Questions } from './actions.tsx'
import { Changes } from './changes.tsx'
import { Directory } from './directory.tsx'
import { Countdown, type Seen } from './life.tsx'
import { namesOf, pathOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'
import { Value } from './value.tsx'
import { ValueEditor } from './value-editor.tsx'

export function Detail({ session }: { readonly session: KeysSession }) {
  const opened = session.opened.value
  const { path } = opened
  const seen = opened.kind === 'there' ? opened : undefined
  const isDirectory = seen?.node.dir === true
  const draft = session.drafts.value.get(path)
  // They have asked for nothing yet, so nothing was denied to them.
  if (opened.kind === 'refused' && path === '/' && readablePaths.value.length > 0) {
    return <p class="quiet">Choose a directory.</p>
  }
  return (
    <article class="card detail" aria-label="Open key">
      <Breadcrumbs path={path} />
      {opened.kind === 'there' && <Actions key={`actions ${path}`} session={session} node={opened.node} />}
      {seen !== undefined && !isDirectory && <Facts session={session} seen={seen} />}
      {(opened.kind === 'refused' || opened.kind === 'failed') && (
        <Notice kind="bad">
          {opened.message}{' '}
          <button type="button" onClick={() => session.show(path)}>
            Retry
          </button>
        </Notice>
      )}
      {opened.kind === 'missing' && draft === undefined && <Missing key={path} session={session} path={path} />}
      {opened.kind !== 'loading' && opened.kind !== 'refused' && <Views session={session} />}
      {seen !== undefined && isDirectory && session.view.value === 'value' && (
        <>
          <Facts session={session} seen={seen} />
          <Directory key={`directory ${path}`} session={session} />
        </>
      )}
      {session.view.value === 'changes' && <Changes key={`changes ${path}`} session={session} path={path} />}
      {session.view.value === 'value' && draft !== undefined && opened.kind !== 'loading' && (
        <ValueEditor key={`draft ${path}`} session={session} path={path} draft={draft} seen={seen} />
      )}
      {session.view.value === 'value' && draft === undefined && seen !== undefined && !isDirectory && (
        <Value key={`value ${path}`} session={session} node={seen.node} />
      )}
      <Questions session={session} />
    </article>
  )
}

function Breadcrumbs({ path }: { readonly path: string }) {
  const names = namesOf(path)
  return (
    <nav class="crumbs" aria-label="Path">
      <a href={hrefOf('keys')} aria-label="All keys">
        /
      </a>
      {names.map((name, at) => {
        const above = names.slice(0, at + 1)
        const isLast = at === names.length - 1
        return (
          <span key={pathOf(above)}>
            {at > 0 && <span class="quiet">/</span>}
            <a href={hrefOf('keys', above)} aria-current={isLast ? 'page' : undefined}>
              <bdi>{name}</bdi>
            </a>
          </span>
        )
      })}
    </nav>
  )
}

function Facts({ session, seen }: { readonly session: KeysSession; readonly seen: Seen }) {
  const { dir, expiration, createdIndex, modifiedIndex } = seen.node
  const count = dir === true ? session.children?.length : undefined
  // Rendered again when the tree changes, which the count does with it.
  session.rows.value
  return (
    <dl class="facts">
      {count !== undefined && <Fact name="Contains">{plural(count, 'entry', 'entries')}</Fact>}
      {expiration !== undefined && (
        <>
          <Fact name="Expires in">
            <Countdown seen={seen} onLate={() => session.reload()} />
          </Fact>
          <Fact name="Expires at">
            <time dateTime={expiration}>{moment(expiration)}</time>
          </Fact>
        </>
      )}
      {createdIndex !== undefined && <Fact name="Created at index">{createdIndex.toLocaleString('en')}</Fact>}
      {modifiedIndex !== undefined && <Fact name="Modified at index">{modifiedIndex.toLocaleString('en')}</Fact>}
    </dl>
  )
}

function Fact({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}

function Views({ session }: { readonly session: KeysSession }) {
  const isDirectory = session.opened.value.kind === 'there' && session.opened.value.node.dir === true
  const views = [
    ['value', isDirectory ? 'Directory' : 'Value'],
    ['changes', 'Changes'],
  ] as const
  return (
    <div class="views">
      {views.map(([view, title]) => (
        <button
          key={view}
          type="button"
          class="plain"
          aria-pressed={session.view.value === view}
          onClick={() => {
            session.view.value = view
          }}
        >
          {title}
        </button>
      ))}
    </div>
  )
}

function Missing({ session, path }: { readonly session: KeysSession; readonly path: string }) {
  return (
    <Notice kind="look">
      There is no such key. It may have been deleted or have expired.{' '}
      {mayWrite(path) && (
        <button type="button" onClick={() => session.setDraft(path, { text: '', base: undefined })}>
          Create it
        </button>
      )}
    </Notice>
  )
}

/** The detail pane of the selected key or directory, with its metadata, value, history and actions. */

import type { ComponentChildren } from 'preact'
import { formatDateTime } from '../../format.ts'
import { setting } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { mayWrite, readablePaths } from '../../permissions.ts'
import { hrefOf } from '../../state.ts'
import { ActionDialog, Actions } from './actions.tsx'
import { ChangeHistory } from './changes.tsx'
import { DirectoryTable } from './directory.tsx'
import { draftOf, newDraft, setDraft } from './drafts.ts'
import { pathOf, segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural } from './subtree.ts'
import { Countdown, type FetchedNode } from './ttl.tsx'
import { ValueViewer } from './value.tsx'
import { ValueEditor } from './value-editor.tsx'

export function KeyDetail({ session }: { readonly session: KeysSession }) {
  const selected = session.selected.value
  const { path } = selected
  const fetched = selected.kind === 'found' ? selected : undefined
  const isDirectory = fetched?.node.dir === true
  const draft = draftOf(session.cluster, path)
  // The user has not selected anything yet, so do not show a permission error for the root.
  if (selected.kind === 'refused' && path === '/' && readablePaths.value.length > 0) {
    return <p class="quiet">Choose a directory.</p>
  }
  return (
    <article class="card detail" aria-label="Open key">
      <Breadcrumbs path={path} />
      {selected.kind === 'found' && <Actions key={`actions ${path}`} session={session} node={selected.node} />}
      {fetched !== undefined && !isDirectory && <NodeMetadata session={session} fetched={fetched} />}
      {(selected.kind === 'refused' || selected.kind === 'failed') && (
        <Notice kind="bad">
          {selected.message}{' '}
          <button type="button" onClick={() => session.select(path)}>
            Retry
          </button>
        </Notice>
      )}
      {selected.kind === 'missing' && draft === undefined && (
        <MissingKeyNotice key={path} session={session} path={path} />
      )}
      {selected.kind !== 'loading' && selected.kind !== 'refused' && <ViewTabs session={session} />}
      {fetched !== undefined && isDirectory && session.activeTab.value === 'value' && (
        <>
          <NodeMetadata session={session} fetched={fetched} />
          <DirectoryTable key={`directory ${path}`} session={session} />
        </>
      )}
      {session.activeTab.value === 'changes' && (
        <ChangeHistory key={`changes ${session.gapCount.value} ${path}`} session={session} path={path} />
      )}
      {session.activeTab.value === 'value' && draft !== undefined && selected.kind !== 'loading' && (
        <ValueEditor key={`draft ${path}`} session={session} draft={draft} />
      )}
      {session.activeTab.value === 'value' && draft === undefined && fetched !== undefined && !isDirectory && (
        <ValueViewer key={`value ${path}`} session={session} node={fetched.node} />
      )}
      <ActionDialog session={session} />
    </article>
  )
}

function Breadcrumbs({ path }: { readonly path: string }) {
  const names = segmentsOf(path)
  return (
    <nav class="crumbs" aria-label="Path">
      <a href={hrefOf('keys')} aria-label="All keys">
        /
      </a>
      {names.map((name, at) => {
        const prefix = names.slice(0, at + 1)
        const isLast = at === names.length - 1
        return (
          <span key={pathOf(prefix)}>
            {at > 0 && <span class="quiet">/</span>}
            <a href={hrefOf('keys', prefix)} aria-current={isLast ? 'page' : undefined}>
              <bdi>{name}</bdi>
            </a>
          </span>
        )
      })}
    </nav>
  )
}

function NodeMetadata({ session, fetched }: { readonly session: KeysSession; readonly fetched: FetchedNode }) {
  const { dir, expiration, createdIndex, modifiedIndex } = fetched.node
  const count = dir === true ? session.children?.length : undefined
  // Subscribe to the tree's rows, because the count changes with them.
  session.rows.value
  return (
    <dl class="facts">
      {count !== undefined && <MetadataItem name="Contains">{plural(count, 'entry', 'entries')}</MetadataItem>}
      {expiration !== undefined && (
        <>
          <MetadataItem name="Expires in">
            <Countdown fetched={fetched} onOverdue={() => session.reload()} />
          </MetadataItem>
          <MetadataItem name="Expires at">
            <time dateTime={expiration}>{formatDateTime(expiration)}</time>
          </MetadataItem>
        </>
      )}
      {createdIndex !== undefined && (
        <MetadataItem name="Created at index">{createdIndex.toLocaleString('en')}</MetadataItem>
      )}
      {modifiedIndex !== undefined && (
        <MetadataItem name="Modified at index">{modifiedIndex.toLocaleString('en')}</MetadataItem>
      )}
    </dl>
  )
}

function MetadataItem({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}

function ViewTabs({ session }: { readonly session: KeysSession }) {
  const isDirectory = session.selected.value.kind === 'found' && session.selected.value.node.dir === true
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
          aria-pressed={session.activeTab.value === view}
          onClick={setting(session.activeTab, view)}
        >
          {title}
        </button>
      ))}
    </div>
  )
}

function MissingKeyNotice({ session, path }: { readonly session: KeysSession; readonly path: string }) {
  return (
    <Notice kind="warn">
      There is no such key. It may have been deleted or have expired.{' '}
      {mayWrite(path) && (
        <button type="button" onClick={() => setDraft(session.cluster, path, newDraft(undefined))}>
          Create it
        </button>
      )}
    </Notice>
  )
}

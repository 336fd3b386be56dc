/** Who is registered, in which state, and who came and went. */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { Notice } from '../../parts/notice.tsx'
import { Rows, wideRowHeight } from '../../parts/rows.tsx'
import { useWatch } from '../../parts/stale.tsx'
import { cluster, hrefOf, logins, rest } from '../../state.ts'
import { Command } from './command.tsx'
import { Detail } from './detail.tsx'
import { Feed } from './feed.ts'
import { LastHour } from './last-hour.tsx'
import { type Line, linesOf } from './lines.ts'
import { INSTANCES_MAX, type Instance, isDown, type Service } from './registry.ts'
import { CountTags, LineRow } from './row.tsx'

/** Where `muster register` and the old registrator write. */
const DIRECTORY = ['services']
/** With so many instances or fewer all services begin open. */
const OPEN_MAX = 100

export function ServicesPage() {
  const names = rest.value.filter((name) => name !== '')
  // One empty name stands for the root.
  const directory = rest.value.length === 0 ? DIRECTORY : names
  return <Registered key={`${logins.value} /${directory.join('/')}`} directory={directory} />
}

function Registered({ directory }: { readonly directory: readonly string[] }) {
  const path = `/${directory.join('/')}`
  const feed = useMemo(() => new Feed(cluster.value, path), [path])
  useEffect(() => () => feed.end(), [feed])
  useWatch(feed.isConnected)
  const sought = useSignal('')
  /** Services that somebody opened or closed. */
  const toggled = useSignal<ReadonlySet<string>>(new Set())
  const chosen = useSignal<Instance | undefined>(undefined)
  const isLoaded = feed.version.value > 0
  const { services } = feed.registry
  const count = services.reduce((sum, { instances }) => sum + instances.length, 0)
  // Decided once: a list that opens or closes by itself would be a nuisance.
  const opensAll = useMemo(() => count <= OPEN_MAX, [isLoaded])
  const lines = linesOf(services, sought.value, (name) => toggled.value.has(name) !== opensAll)
  const present = chosen.value && instanceIn(services, chosen.value)
  const first = services[0]?.name
  useEffect(() => {
    if (first !== undefined && chosen.value === undefined) feed.focus(first)
  }, [feed, first])

  const choose = (line: Line): void => {
    const { service } = line
    feed.focus(service.name)
    if (line.kind === 'instance') chosen.value = line.instance
    else if (sought.value === '') toggled.value = withToggled(toggled.value, service.name)
  }
  return (
    <>
      <div class="bar">
        <h1>Services</h1>
        <p class="sums grows">{isLoaded && count > 0 && <Sums services={services} />}</p>
      </div>
      <div class="bar">
        <label class="grows">
          Search
          <input
            type="search"
            placeholder="Name, address, tag or status"
            value={sought.value}
            onInput={({ currentTarget }) => {
              sought.value = currentTarget.value
            }}
          />
        </label>
        <DirectoryField path={path} />
      </div>
      <Notices feed={feed} />
      {isLoaded && services.length === 0 ? (
        <Nobody directory={directory} />
      ) : (
        <div class="split">
          <div class="list">
            {lines.length === 0 ? (
              <p class="quiet">{emptyText(feed)}</p>
            ) : (
              <Rows
                count={lines.length}
                height={wideRowHeight()}
                label="Services"
                row={(at) => {
                  const line = lines[at] as Line
                  const { name } = line.service
                  return (
                    <LineRow
                      key={`${line.kind} ${name}\n${line.kind === 'instance' ? line.instance.id : ''}`}
                      line={line}
                      isChosen={line.kind === 'instance' && line.instance === present}
                      keysHref={hrefOf('keys', [...directory, ...name.split('/')])}
                      pageHref={path === '/services' ? hrefOf('service', name.split('/')) : undefined}
                      onChoose={choose}
                    />
                  )
                }}
              />
            )}
          </div>
          {chosen.value === undefined ? (
            isLoaded && <LastHour turns={feed.turnover.lastHour} isCut={(feed.history?.oldest ?? 1) > 1} />
          ) : (
            <Detail
              key={`${chosen.value.name}\n${chosen.value.id}`}
              directory={directory}
              instance={present ?? chosen.value}
              isThere={present !== undefined}
              onClose={() => {
                chosen.value = undefined
              }}
            />
          )}
        </div>
      )}
    </>
  )
}

function Sums({ services }: { readonly services: readonly Service[] }) {
  const counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  for (const service of services) {
    for (const status of ['passing', 'warning', 'critical', 'draining'] as const) {
      counts[status] += service.counts[status]
    }
  }
  const down = services.filter(isDown).length
  return (
    <>
      {services.length.toLocaleString('en')} {services.length === 1 ? 'service' : 'services'}{' '}
      {down > 0 && <span class="tag health bad">{down.toLocaleString('en')} down</span>}
      <span class="instances">Instances</span> <CountTags counts={counts} />
    </>
  )
}

function Notices({ feed }: { readonly feed: Feed }) {
  feed.version.value
  return (
    <>
      {feed.refusal.value !== '' && <Notice kind="bad">{feed.refusal.value}</Notice>}
      {feed.isWithoutRecords.value && (
        <Notice kind="look">
          Your user can read addresses but not instance records, so status, tags and weights are missing.
        </Notice>
      )}
      {feed.registry.isFull && (
        <Notice kind="look">
          There are more than {INSTANCES_MAX.toLocaleString('en')} instances, and the rest are not shown. Open a
          subdirectory.
        </Notice>
      )}
    </>
  )
}

function DirectoryField({ path }: { readonly path: string }) {
  const open = (event: SubmitEvent): void => {
    event.preventDefault()
    const given = String(new FormData(event.currentTarget as HTMLFormElement).get('directory'))
    const names = given.split('/').filter((name) => name !== '')
    location.hash = hrefOf('services', names.length === 0 ? [''] : names)
  }
  return (
    <form class="directory" onSubmit={open}>
      <label title="Press Enter to open it">
        Directory
        <input name="directory" defaultValue={path} />
      </label>
    </form>
  )
}

/** An empty list says how to fill it. */
function Nobody({ directory }: { readonly directory: readonly string[] }) {
  const path = `/${directory.join('/')}`
  const isUsual = path === `/${DIRECTORY.join('/')}`
  const isHere = /^(127\.0\.0\.1|localhost):2379$/.test(location.host) || cluster.value.base !== '/'
  const words = [
    'muster',
    ...(isHere ? [] : ['--endpoints', location.origin]),
    ...['register', 'web', '--port', '8080'],
    ...(isUsual ? [] : ['--prefix', path]),
  ]
  return (
    <div class="card nobody">
      <h2>No services are registered below {path}</h2>
      <p>This command registers a service called web for as long as it runs:</p>
      <Command words={words} />
      <p class="quiet">
        It appears here automatically. To see services under another prefix, enter it as the directory.
      </p>
    </div>
  )
}

function emptyText({ refusal, version }: Feed): string {
  if (refusal.value !== '') return ''
  return version.value === 0 ? 'Loading…' : 'No service or instance matches.'
}

function instanceIn(services: readonly Service[], { name, id }: Instance): Instance | undefined {
  return services.find((service) => service.name === name)?.instances.find((instance) => instance.id === id)
}

function withToggled(names: ReadonlySet<string>, name: string): ReadonlySet<string> {
  const others = new Set(names)
  if (!others.delete(name)) others.add(name)
  return others
}

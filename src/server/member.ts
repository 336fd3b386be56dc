/**
 * The composition root: builds every part of a member and owns the order of start and stop.
 *
 * Owns: what is connected to what. Decides nothing itself.
 */
import { randomInt } from 'node:crypto'
import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { IdentityFile } from '../disk/identity-file.ts'
import { DiskUsage, roomOf } from '../disk/usage.ts'
import { HTTP_LIMITS } from '../http/limits.ts'
import { correctDate } from '../http/response/date.ts'
import { HttpServer } from '../http/server.ts'
import { PEER_LIMITS, type PeerOptions } from '../peer/options.ts'
import { PeerServer } from '../peer/server.ts'
import { PeerTransport } from '../peer/transport.ts'
import { Metrics } from '../platform/metrics.ts'
import { packageFolder, packageVersion } from '../platform/package-version.ts'
import { usableBytes } from '../platform/supervisor/memory-limit.ts'
import { type MemberId, memberId } from '../raft/types.ts'
import { giveSeat } from '../replica/admission/seats.ts'
import { Driver } from '../replica/driver.ts'
import type { Clock } from '../replica/ports.ts'
import { Replica } from '../replica/replica.ts'
import { openSavedState } from './clients/backup-stream.ts'
import { MemberDns } from './clients/dns.ts'
import { memberPort } from './clients/member-port.ts'
import { WriteGate } from './clients/write-gate.ts'
import { systemClock } from './clock.ts'
import { ClusterView } from './cluster/cluster-view.ts'
import { Handshakes } from './cluster/handshakes.ts'
import { untilLedByAnother } from './cluster/leader-transfer.ts'
import { MemberChanges } from './cluster/member-changes.ts'
import { MemberReporter } from './cluster/member-report.ts'
import { Removal } from './cluster/removal.ts'
import type { Config } from './config/config.ts'
import { ClusterTime } from './health/cluster-time.ts'
import { COMPARISON_PACE, ConsistencyCheck } from './health/consistency-check.ts'
import { SpaceWatch } from './health/disk-space.ts'
import { MemoryWatch } from './health/memory.ts'
import { memorySharesOf } from './health/memory-rules.ts'
import { PeerVitals } from './health/peer-vitals.ts'
import { Scrub } from './health/scrub.ts'
import { registerMetrics } from './metrics/member-metrics.ts'
import { RecentStats } from './metrics/recent-stats.ts'
import { timedDisk } from './metrics/timed-disk.ts'
import { LostPassword } from './recovery/lost-password.ts'
import { replace } from './recovery/rejoin.ts'
import type { Member, MemberHome, StopOptions } from './running.ts'
import { onceCaughtUp, onceVoting, votes } from './start/catch-up.ts'
import { advertisedHosts, listenAll, listenForClients } from './start/listen.ts'
import type { Loading } from './start/loading.ts'
import type { MemberData } from './start/open-data.ts'
import { type Share, tellShare } from './start/open-files.ts'
import { publishUntilKnown } from './start/publish.ts'
import { replicaSettings, tickMsOf } from './start/settings.ts'
import { unpackInSlices } from './start/unpacking.ts'
import type { MemberTls } from './tls/member-tls.ts'

/** What a stopping member allows for the hand-over, and then for answers that are still awaited. Milliseconds. */
const HAND_OVER_MS_MAX = 1500
const DRAIN_MS_MAX = 1500

/** Builds a member on data that were read (`start/start-member.ts`), and starts it. */
export async function startOn(
  { disk, diskBytes, storeOptions, state: restored }: MemberData,
  config: Config,
  log: Logger,
  tls: MemberTls,
  share: Share,
  home: MemberHome,
  loading: Loading,
): Promise<Member> {
  const { isEmbedded = false, time, comparisonPace = COMPARISON_PACE, room = () => roomOf(config.dataDir) } = home
  const { memoryBytes = usableBytes() } = home
  const { clusterId, memberId: id } = restored.raft.identity
  const memberTime = time?.join()
  const clock: Clock = memberTime ?? systemClock

  let ended: (error: Error | undefined) => void = () => {}
  const finished = new Promise<Error | undefined>((done) => {
    ended = done
  })
  const metrics = new Metrics({ ofProcess: !isEmbedded })
  const figures = new RecentStats({
    requests: () => metrics.requests.counts(),
    dataBytes: () => port.dataBytes,
    connections: () => http.connections,
    watchers: () => http.watchers,
    pending: () => port.raftView().lastIndex - port.appliedIndex,
  })
  const driver = new Driver({
    disk: timedDisk(disk, (ms) => {
      metrics.syncs.synced(ms)
      figures.synced(ms)
      space.written()
    }),
    storeOptions: { ...storeOptions, admitSnapshot: (bytes) => memory.admitSnapshot(bytes) },
    log,
    tickMs: tickMsOf(config),
    onFatal: (error) => {
      log.fatal({ err: error }, 'a turn failed: this member stops at once, nothing unsynced was acknowledged')
      ended(error)
    },
  })
  const greetings = new Handshakes(restored.raft.identity, config, () => replica)
  const peerOptions: PeerOptions = {
    identity: greetings.identity,
    events: {
      receive: (messages) => replica.receive(neighbours.admit(messages)),
      unreachable: (remote, unsent) => replica.unreachable(remote, unsent),
      connected: () => replica.connected(),
      gone: (remote) => replica.gone(remote),
      snapshotSent: (remote, ok) => replica.snapshotSent(remote, ok),
    },
    log,
    clock: systemClock,
    random: Math.random,
    limits: { ...PEER_LIMITS, connectionsMax: share.peerConnections },
    ...(tls.peer === undefined ? {} : { tls: tls.peer }),
  }
  const transport = new PeerTransport({
    ...peerOptions,
    snapshotSource: { open: (offer) => driver.openSnapshot(offer) },
    removed: (by) => leaving.turnedAway(by),
    reached: (other, url) => replica.members.reachedAt(other, url),
  })
  const settings = replicaSettings(config, id, diskBytes, memoryBytes)
  const replica: Replica = new Replica({
    settings,
    restored: restored.raft,
    roster: restored.roster,
    store: restored.store,
    generation: restored.generation,
    transport,
    clock,
    log,
    firstSeq: randomInt(2 ** 47),
    wake: driver.wake,
    later: driver.later,
    hasSpace: () => neighbours.hasSpace(),
    removed: () => leaving.removed(),
  })
  const version = packageVersion()
  const space = new SpaceWatch({
    ...{ disk, room, replica, log, quotaBytes: config.quotaBackendBytes },
    changed: () => void neighbours.ask(),
  })
  const memory = new MemoryWatch({ memoryBytes, replica, changed: () => void neighbours.ask() })
  const clusterTime = new ClusterTime(systemClock, replica.alarms, correctDate)
  const data = new DiskUsage(resolve(config.dataDir))
  const port = memberPort({
    ...{ replica, transport, clock, clusterId, name: config.name, metricsText: () => metrics.text() },
    writes: new WriteGate({
      ...{ replica, memory, clock, heldBytesMax: settings.requestBytesMax, waitMsMax: settings.requestMsMax },
    }),
    data,
    openSavedState: () => openSavedState({ driver, replica, clock, clusterId, name: config.name, version }),
    time: clusterTime,
    memberChanges: new MemberChanges({
      ...{ replica, transport, log, clock: systemClock, isStrict: config.strictReconfigCheck },
    }),
  })
  const isConnected = (other: MemberId): boolean =>
    peerServer.connected().includes(other) ||
    transport.status().some((remote) => remote.id === other && remote.connectedSinceMs !== undefined)
  const { identity } = peerOptions
  const comparisons = new ConsistencyCheck({
    ...{ replica, transport, identity, tls: tls.peer, clock: systemClock, log, pace: comparisonPace },
  })
  const own = new MemberReporter({ member: port, replica, figures, version, data })
  const cluster = new ClusterView({ replica, own, transport, identity, tls: tls.peer })
  const neighbours = new PeerVitals({
    ...{ replica, space, memory, time: clusterTime, clock: systemClock, identity, tls: tls.peer },
  })
  const peerServer = new PeerServer({
    ...peerOptions,
    transport,
    comparisons,
    reports: own,
    vitals: neighbours,
    snapshotSink: {
      stage: async (_from, message, chunks) =>
        !neighbours.isAside && driver.stage(message, chunks as AsyncIterable<Buffer>),
    },
    isMember: (other) => replica.members.isServed(other),
    isRemoved: (other) => replica.store.members.isRemoved(other) && !replica.members.isServed(other),
    members: () => replica.store.members.list().map((member) => ({ ...member, id: memberId(member.id) })),
    appliedIndex: () => replica.store.appliedIndex,
    objectionTo: greetings.objectionTo,
    greeted: greetings.greeted,
    seat: (wish) => giveSeat({ replica, isConnected, log }, wish),
    rejoin: (wish) => replace({ replica, isConnected, clock: systemClock, log }, wish),
    version: () => JSON.stringify({ etcdserver: '2.3.8', etcdcluster: '2.3.0' }),
  })
  const http = new HttpServer({
    metrics,
    version,
    cluster,
    member: port,
    log,
    setLogLevel: (level) => {
      log.level = level
      log.info({ level }, 'the level of the log was changed')
    },
    console: { mode: config.console, folder: join(packageFolder(), 'dist', 'console') },
    legacyEndpoints: config.legacyEndpoints,
    hostWhitelist: config.hostWhitelist,
    ownNames: advertisedHosts(config),
    limits: {
      bodyBytesMax: config.maxRequestBytes,
      bodiesBytesMax: Math.min(HTTP_LIMITS.bodiesBytesMax, memorySharesOf(memoryBytes).queue),
      valueBytesMax: config.maxValueBytes,
      openFilesMax: share.filesMax,
      connectionsMax: share.clientConnections,
      metricsConnectionsMax: share.metricsConnections,
      watchersMax: config.maxWatchers,
      inFlightMax: config.maxRequestsInFlight,
    },
    ...(tls.client === undefined
      ? {}
      : { makeSecureServer: tls.client.createServer, clientCertAuth: config.clientTls.clientCertAuth }),
    ...(config.cors.length === 0 ? {} : { cors: config.cors.includes('*') ? ('*' as const) : config.cors }),
  })

  const names = new MemberDns(config, log, () => http.connect())
  let catchingUp = { cancel: () => Promise.resolve() }
  const leaving = new Removal({
    replica,
    log,
    isServing: () => http.addresses().length > 0,
    closeClients: async () => {
      await catchingUp.cancel()
      await http.close(DRAIN_MS_MAX)
    },
    over: (error) => {
      if (error === undefined) stopOnce().catch(ended)
      else ended(error)
    },
  })

  try {
    await listenAll(config.listenPeerUrls, (urls) => peerServer.listen(urls), log)
  } catch (error) {
    await Promise.all([transport.close(), peerServer.close()])
    throw error
  }
  const peerUrls = peerServer.addresses().map((url) => url.origin)
  greetings.begin(log)
  transport.setRemotes(replica.members.remotes())
  driver.start(replica)
  comparisons.begin()
  space.begin()
  memory.begin()
  neighbours.begin()
  figures.begin()
  memberTime?.attend({ clusterId, replica, wake: driver.wake })
  const note = new IdentityFile({
    ...{ directory: resolve(config.dataDir), clusterId, memberId: id, store: restored.store, log },
    roster: replica.members.roster,
  })
  const lostPassword = new LostPassword({ directory: resolve(config.dataDir), member: port, clock: systemClock, log })
  const scrub = new Scrub({ directory: resolve(config.dataDir), alarms: replica.alarms, log })
  scrub.measure(metrics)
  registerMetrics(metrics, {
    ...{
      version,
      clusterId,
      store: replica.store,
      data,
      directory: resolve(config.dataDir),
      tls,
      space,
      memory,
      time: clusterTime,
    },
  })
  const clientUrls = config.advertiseClientUrls.map((url) => url.href)
  const wasRemoved = restored.store.members.isRemoved(id)
  let publishing: { cancel(): void } | undefined
  const published = Promise.withResolvers<void>()
  const publish = (): void => {
    publishing ??= publishUntilKnown(replica, { name: config.name, clientUrls }, published.resolve)
  }
  const serve = async (): Promise<void> => {
    // Not before: a proof of leadership came and went, so the stream to the leader stands and the write cannot be lost on it.
    // A voter is known by its client URLs as early as can be; one that joins gets its vote by them, so its ports come first.
    if (votes(replica)) publish()
    await listenForClients(config, http, await loading.handOver(http), log)
    await names.open()
    tellShare(share, config, log)
    unpackInSlices(replica.store)
    publish()
  }
  const served = new Promise<void>((done) => {
    if (wasRemoved) {
      void loading.close()
      leaving.removed()
      return
    }
    const caughtUp = (): Promise<void> => {
      const serving = serve()
      done(serving)
      return serving
    }
    catchingUp = onceCaughtUp(replica, log, caughtUp, () => loading.strand(port, http))
  })
  const ready = served
    .then(() => published.promise)
    .then(() => new Promise<void>((voting) => onceVoting(replica, voting)))

  let stopping: Promise<void> | undefined
  const stopOnce = ({ handOver = true }: StopOptions = {}): Promise<void> => {
    stopping ??= stop(handOver)
    return stopping
  }
  const stop = async (handOver: boolean): Promise<void> => {
    memberTime?.leave()
    comparisons.end()
    space.end()
    memory.end()
    neighbours.end()
    figures.end()
    lostPassword.end()
    leaving.cancel()
    await catchingUp.cancel()
    publishing?.cancel()
    await loading.close()
    port.end()
    await names.close()
    if (handOver) await untilLedByAnother(replica, HAND_OVER_MS_MAX)
    // What still waits when half of the time is over is told that the member stops, while its connection is there to hear it.
    const impatience = setTimeout(() => replica.stop(), DRAIN_MS_MAX / 2)
    await http.close(DRAIN_MS_MAX)
    cluster.end()
    clearTimeout(impatience)
    replica.stop()
    await driver.stop()
    await transport.close()
    await peerServer.close()
    greetings.end()
    tls.close()
    await note.stop()
    await scrub.stop()
    await disk.close()
    ended(undefined)
  }
  return {
    ready,
    get clientUrls() {
      return http.addresses().map((url) => url.origin)
    },
    peerUrls,
    memberId: id,
    clusterId,
    finished,
    connect: () => http.connect(),
    stop: stopOnce,
  }
}

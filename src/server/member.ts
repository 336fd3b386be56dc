/**
 * The composition root of a member: which parts it has, and the order in which they are built, started and stopped.
 *
 * Owns: that order. Decides nothing itself, and leaves to each folder how its part is built.
 */

import { IdentityFile } from '../disk/identity-file.ts'
import { EntryKind } from '../raft/types.ts'
import { isOfKind } from '../store/commands/command-codec.ts'
import { KeyIndexes } from './catalog/key-indexes.ts'
import { MemberCatalog } from './catalog/member-catalog.ts'
import { buildMemberPort } from './clients/build-port.ts'
import { MemberDns } from './clients/dns.ts'
import { buildHttpServer } from './clients/http-server.ts'
import { systemClock } from './clock.ts'
import { ClusterView } from './cluster/cluster-view.ts'
import { untilLedByAnother } from './cluster/leader-transfer.ts'
import { MemberReporter } from './cluster/member-report.ts'
import { buildPeerServer } from './cluster/peer-server.ts'
import { Removal } from './cluster/removal.ts'
import type { Replication } from './cluster/replication.ts'
import { buildReplication } from './cluster/replication.ts'
import { Upkeep } from './cluster/upkeep.ts'
import type { StartParts } from './context.ts'
import { contextOf } from './context.ts'
import { watchCertificates } from './health/certificate-watch.ts'
import { DirectoryWatch } from './health/directory-watch.ts'
import { Eraser } from './health/eraser.ts'
import { Health } from './health/health.ts'
import { memorySharesOf } from './health/memory-rules.ts'
import { Scrub } from './health/scrub.ts'
import { Telemetry } from './metrics/telemetry.ts'
import { LostPassword } from './recovery/lost-password.ts'
import type { Member, StopOptions } from './running.ts'
import { listenAll } from './start/listen.ts'
import type { Loading } from './start/loading.ts'
import type { MemberData } from './start/open-data.ts'
import { Serving } from './start/serving.ts'
import { openPeerUrls } from './tls/protection.ts'

/** What a stopping member allows for the hand-over, and then for answers that are still awaited. Milliseconds. */
const HAND_OVER_MS_MAX = 1500
const DRAIN_MS_MAX = 1500

/** Builds a member on data that were read (`start/start-member.ts`), and starts it. */
export async function startOn(data: MemberData, parts: StartParts, loading: Loading): Promise<Member> {
  const { disk } = data
  const isOwed = data.state.raft.entries.some(
    (entry) => entry.kind === EntryKind.command && isOfKind(entry.data, 'purge'),
  )
  const testTime = parts.home.time?.join()
  const shutdown = new AbortController()
  const context = contextOf(parts, data, testTime ?? systemClock, shutdown.signal)
  const { config, log, tls, clusterId, id, directory, version, usage, stopping } = context
  const { promise: finished, resolve: ended } = Promise.withResolvers<Error | undefined>()

  // Build. Nothing calls another part yet, so a part may refer to a later one through a function.
  const telemetry: Telemetry = new Telemetry(context, { port: () => port, http: () => http })
  const later = { health: () => health, removal: () => removal, scrub: () => scrub }
  const replication: Replication = buildReplication(context, data, telemetry, later, ended)
  const { replica, driver, transport, handshakes } = replication
  const health = new Health(context, disk, replication)
  const scrub: Scrub = new Scrub({ disk, driver, replica, log })
  const port = buildMemberPort(context, replication, health, telemetry.metrics)
  const own = new MemberReporter({
    member: port,
    replica,
    figures: telemetry.stats,
    version,
    data: usage,
    loading,
    isPeerPortOpen: openPeerUrls(config).length > 0,
  })
  const cluster = new ClusterView({ replica, own, transport, identity: handshakes.identity, tls: tls.peer })
  const peerServer = buildPeerServer(context, replication, health, own)
  const catalog = new MemberCatalog(replica.store, {
    spareBytes: memorySharesOf(context.memoryBytes).catalog,
    onIncomplete: health.views.incomplete,
  })
  const keyIndexes = new KeyIndexes(replica.store)
  const http = buildHttpServer(context, { member: port, cluster, catalog, keyIndexes, metrics: telemetry.metrics })
  const dns = new MemberDns(config, log, {
    catalog,
    store: replica.store,
    freshness: health.freshness,
    onIncomplete: () => health.views.incomplete('dns'),
  })
  const upkeep = new Upkeep(context, replica, data.fit)
  const serving = new Serving(context, { replica, transport, port, http, dns, loading, upkeep })
  const removal = new Removal({
    replica,
    log,
    isServing: () => http.addresses().length > 0,
    closeClients: () => serving.cancelCatchUp().then(() => http.close(DRAIN_MS_MAX)),
    over: (error) => (error === undefined ? void stopOnce().catch(ended) : ended(error)),
  })

  // Start: other members first, then the checks, and clients last.
  try {
    await listenAll(config.listenPeerUrls, (urls) => peerServer.listen(urls), log)
  } catch (error) {
    shutdown.abort()
    await Promise.all([transport.close(), peerServer.close()])
    throw error
  }
  handshakes.begin(log)
  transport.setRemotes(replica.members.remotes())
  driver.start(replica)
  health.begin(http)
  scrub.begin()
  testTime?.attend({ clusterId, replica, wake: driver.wake })
  const { store, members } = replica
  const identityFile = new IdentityFile({ directory, clusterId, memberId: id, store, log, roster: members.bindings })
  const rewritten = (): void => {
    identityFile.ensureExists()
    scrub.hurry()
  }
  const directoryWatch = new DirectoryWatch({ directory, disk, driver, replica, log, rewritten })
  directoryWatch.begin()
  new LostPassword({ directory, member: port, clock: systemClock, log, stopping })
  new Eraser({ disk, driver, replica, log, isOwed, stopping })
  watchCertificates(context, replica.alarms)
  telemetry.begin(replica, health, scrub, catalog)
  const ready = serving.begin(removal)

  // Stop: the checks first, then clients, then other members, and the disk last.
  const stop = async (handOver: boolean): Promise<void> => {
    testTime?.leave()
    shutdown.abort()
    health.end()
    removal.cancel()
    await serving.end()
    await dns.close()
    if (handOver) await untilLedByAnother(replica, HAND_OVER_MS_MAX)
    // What still waits when half of the time is over is told that the member stops, while its connection is there to hear it.
    const halfTime = setTimeout(() => replica.stop(), DRAIN_MS_MAX / 2)
    await http.close(DRAIN_MS_MAX)
    cluster.end()
    catalog.drop()
    clearTimeout(halfTime)
    replica.stop()
    await directoryWatch.stop()
    await driver.stop()
    await transport.close()
    await peerServer.close()
    handshakes.end()
    tls.close()
    await identityFile.stop()
    await scrub.stop()
    await disk.close()
    ended(undefined)
  }
  let stopped: Promise<void> | undefined
  const stopOnce = ({ handOver = true }: StopOptions = {}): Promise<void> => {
    stopped ??= stop(handOver)
    return stopped
  }

  return {
    ready,
    get clientUrls() {
      return http.addresses().map((url) => url.origin)
    },
    peerUrls: peerServer.addresses().map((url) => url.origin),
    memberId: id,
    clusterId,
    finished,
    connect: () => http.connect(),
    stop: stopOnce,
  }
}

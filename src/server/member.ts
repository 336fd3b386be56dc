/**
 * The composition root of a member. It defines the member's components and the order in which they are built, started and stopped.
 */

import { IdentityFile } from '../disk/identity-file.ts'
import { RefusedRegistrations } from '../http/consul/refusals.ts'
import { EntryKind } from '../raft/types.ts'
import { isOfKind } from '../store/commands/command-codec.ts'
import { KeyIndexes } from './catalog/key-indexes.ts'
import { MemberCatalog } from './catalog/member-catalog.ts'
import { hasInstances } from './catalog/service-keys.ts'
import { buildMemberPort } from './clients/build-member-port.ts'
import { MemberDns } from './clients/dns.ts'
import { buildHttpServer } from './clients/http-server.ts'
import { systemClock } from './clock.ts'
import { ClusterView } from './cluster/cluster-view.ts'
import { transferLeadership } from './cluster/leader-transfer.ts'
import { MemberReporter } from './cluster/member-report.ts'
import { OptionReconciler } from './cluster/option-reconciler.ts'
import { buildPeerServer } from './cluster/peer-server.ts'
import { Removal } from './cluster/removal.ts'
import type { Replication } from './cluster/replication.ts'
import { buildReplication } from './cluster/replication.ts'
import type { StartupContext } from './context.ts'
import { createMemberContext } from './context.ts'
import { watchCertificates } from './health/certificate-watch.ts'
import { DataDirectoryMonitor } from './health/data-directory-monitor.ts'
import { HealthMonitors } from './health/health.ts'
import { memorySharesOf } from './health/memory-rules.ts'
import { PurgeEraser } from './health/purge-eraser.ts'
import { Scrub } from './health/scrub.ts'
import { Telemetry } from './metrics/telemetry.ts'
import { RootPasswordReset } from './recovery/lost-password.ts'
import type { MemberStopOptions, RunningMember } from './running.ts'
import { listenAll } from './start/listen.ts'
import type { MemberData } from './start/open-data.ts'
import { ClientStartup } from './start/serving.ts'
import type { StartupProgress } from './start/startup-progress.ts'
import { unprotectedPeerUrls } from './tls/security-checks.ts'

/** Shutdown timeouts for the leadership transfer, and then for draining in-flight requests. */
const LEADER_TRANSFER_MS_MAX = 1500
const DRAIN_MS_MAX = 1500

/** Builds and starts a member from the data that `start/start-member.ts` has read. */
export async function assembleMember(
  data: MemberData,
  startupContext: StartupContext,
  startupProgress: StartupProgress,
): Promise<RunningMember> {
  const { disk } = data
  const isErasePending = data.state.raft.entries.some(
    (entry) => entry.kind === EntryKind.command && isOfKind(entry.data, 'purge'),
  )
  const testClock = startupContext.runtime.testClock?.createMemberClock()
  const shutdown = new AbortController()
  const context = createMemberContext(startupContext, data, testClock ?? systemClock, shutdown.signal)
  const { config, log, tls, folder, clusterId, id, directory, version, diskUsage, stopping } = context
  const { promise: finished, resolve: resolveFinished } = Promise.withResolvers<Error | undefined>()

  // Build. No component calls another yet, so a component may refer to a later one through a function.
  const telemetry: Telemetry = new Telemetry(context, { port: () => memberPort, http: () => http })
  const lazyParts = { health: () => health, removal: () => removal, scrub: () => scrub }
  const replication: Replication = buildReplication(context, data, telemetry, lazyParts, resolveFinished)
  const { replica, driver, transport, handshakes } = replication
  const health = new HealthMonitors(context, disk, replication)
  const scrub: Scrub = new Scrub({ disk, driver, replica, log })
  const memberPort = buildMemberPort(context, replication, health, telemetry.metrics)
  const refusals = new RefusedRegistrations(log, (service) => hasInstances(replica.store.tree, service))
  const reporter = new MemberReporter({
    member: memberPort,
    replica,
    recentStats: telemetry.stats,
    refusals,
    version,
    diskUsage,
    startupProgress,
    isPeerPortOpen: unprotectedPeerUrls(config).length > 0,
  })
  const cluster = new ClusterView({
    replica,
    reporter,
    transport,
    identity: handshakes.identity,
    tls: tls.peer,
    isFromInit: config.folder !== undefined,
  })
  const peerServer = buildPeerServer(context, replication, health, reporter)
  const catalog = new MemberCatalog(replica.store, {
    spareBytes: memorySharesOf(context.memoryBytes).catalog,
    onTruncated: health.truncationWarning.reportIncomplete,
  })
  const keyIndexes = new KeyIndexes(replica.store)
  const http = buildHttpServer(context, {
    member: memberPort,
    cluster,
    catalog,
    keyIndexes,
    refusals,
    metrics: telemetry.metrics,
  })
  const dns = new MemberDns(config, log, {
    catalog,
    store: replica.store,
    freshness: health.freshness,
    onTruncated: () => health.truncationWarning.reportIncomplete('dns'),
  })
  const optionReconciler = new OptionReconciler(context, replica, data.folderMatch)
  const clientStartup = new ClientStartup(context, {
    replica,
    transport,
    memberPort,
    http,
    dns,
    startupProgress,
    reconciler: optionReconciler,
  })
  const removal = new Removal({
    replica,
    log,
    isServing: () => http.addresses().length > 0,
    closeClients: () => clientStartup.cancelCatchUp().then(() => http.close(DRAIN_MS_MAX)),
    exit: (error) => (error === undefined ? void stopOnce().catch(resolveFinished) : resolveFinished(error)),
  })

  // Start: peer connections first, then the health checks, and client listeners last.
  try {
    await listenAll(config.listenPeerUrls, (urls) => peerServer.listen(urls), log)
  } catch (error) {
    shutdown.abort()
    await Promise.all([transport.close(), peerServer.close()])
    throw error
  }
  handshakes.start(log)
  transport.setRemotes(replica.members.remotes())
  driver.start(replica)
  health.start(http)
  scrub.start()
  testClock?.attach({ clusterId, replica, wake: driver.wake })
  const { store, members } = replica
  const identityFile = new IdentityFile({
    directory,
    clusterId,
    memberId: id,
    store,
    log,
    bindingTable: members.bindings,
  })
  const onRepaired = (): void => {
    identityFile.ensureExists()
    void folder?.bindTo(clusterId)
    scrub.runNow()
  }
  const directoryWatch = new DataDirectoryMonitor({ directory, disk, driver, replica, log, onRepaired })
  directoryWatch.start()
  new RootPasswordReset({ directory, member: memberPort, clock: systemClock, log, stopping })
  new PurgeEraser({ disk, driver, replica, log, isErasePending, stopping })
  watchCertificates(context, replica.alarms)
  telemetry.start(replica, health, scrub, catalog)
  const ready = clientStartup.start(removal)

  // Stop: the health checks first, then client listeners, then peer connections, and the disk last.
  const stop = async (shouldTransfer: boolean): Promise<void> => {
    testClock?.detach()
    shutdown.abort()
    health.stop()
    removal.cancel()
    await clientStartup.stop()
    await dns.close()
    if (shouldTransfer) await transferLeadership(replica, LEADER_TRANSFER_MS_MAX)
    // Halfway through the drain timeout, fail the requests that are still pending, while their connections can still carry the error.
    const halfTimeTimer = setTimeout(() => replica.stop(), DRAIN_MS_MAX / 2)
    await http.close(DRAIN_MS_MAX)
    cluster.close()
    catalog.drop()
    clearTimeout(halfTimeTimer)
    replica.stop()
    await directoryWatch.stop()
    await driver.stop()
    await transport.close()
    await peerServer.close()
    handshakes.stop()
    tls.close()
    await folder?.close()
    await identityFile.stop()
    await scrub.stop()
    await disk.close()
    resolveFinished(undefined)
  }
  let stopped: Promise<void> | undefined
  const stopOnce = ({ transfersLeadership = true }: MemberStopOptions = {}): Promise<void> => {
    stopped ??= stop(transfersLeadership)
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
    drain: () => http.drain(),
    stop: stopOnce,
  }
}

/**
 * The routes `/v2/stats/self`, `/v2/stats/leader` and `/v2/stats/store`.
 */

import type { FastifyInstance } from 'fastify'
import { jsonString, jsonTime } from '../keys/json.ts'
import type { FollowerStats, SelfStats } from '../ports.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_STATUS_READERS } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'

export async function statsRoutes(app: FastifyInstance, { member }: RouteContext): Promise<void> {
  // The bodies are sent as strings, because etcd ends them without a line feed.
  app.addHook('onRequest', async (_, reply) => void reply.type(JSON_TYPE))
  app.get('/v2/stats/self', FOR_STATUS_READERS, () => renderSelf(member.selfStats(), member.wallNowMs()))
  app.get('/v2/stats/leader', FOR_STATUS_READERS, () => {
    const followers = member.leaderStats()
    if (followers === undefined) throw new HttpError(403, 'not current leader')
    return renderLeader(member.memberId, followers)
  })
  app.get('/v2/stats/store', FOR_STATUS_READERS, () => JSON.stringify(member.storeStats()))
}

function renderSelf(stats: SelfStats, wallMs: number): string {
  const leaderInfo = {
    leader: stats.leader,
    uptime: formatGoDuration(stats.leader === '' ? 0 : wallMs - stats.leaderSinceWallMs),
    startTime: stats.leader === '' ? '0001-01-01T00:00:00Z' : jsonTime(stats.leaderSinceWallMs),
  }
  return JSON.stringify({
    name: stats.name,
    id: stats.id,
    state: stats.state,
    startTime: jsonTime(stats.startWallMs),
    leaderInfo,
    recvAppendRequestCnt: stats.recvAppendRequestCnt,
    recvPkgRate: unlessZero(stats.recvPkgRate),
    recvBandwidthRate: unlessZero(stats.recvBandwidthRate),
    sendAppendRequestCnt: stats.sendAppendRequestCnt,
    sendPkgRate: unlessZero(stats.sendPkgRate),
    sendBandwidthRate: unlessZero(stats.sendBandwidthRate),
  })
}

function unlessZero(rate: number): number | undefined {
  return rate === 0 ? undefined : rate
}

function renderLeader(id: string, followers: readonly FollowerStats[]): string {
  const entries = followers.map(
    ({ id: follower, latency, fail, success }) =>
      `${jsonString(follower)}:${JSON.stringify({ latency, counts: { fail, success } })}`,
  )
  return `{"leader":${jsonString(id)},"followers":{${entries.join(',')}}}`
}

/** Formats milliseconds as a Go duration: `1h2m3.5s`, `3m0.25s`, `1.5s`, `20ms`, `0s`. */
function formatGoDuration(ms: number): string {
  const whole = Math.max(0, Math.round(ms))
  if (whole === 0) return '0s'
  if (whole < 1000) return `${whole}ms`
  const seconds = (whole % 60_000) / 1000
  const minutes = Math.floor(whole / 60_000)
  if (minutes === 0) return `${seconds}s`
  return minutes < 60 ? `${minutes}m${seconds}s` : `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}s`
}

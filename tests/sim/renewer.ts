/** A simulated agent that renews the TTLs of several keys and directories with one log entry. */
import { FeatureLevel } from '../../src/store/commands/feature-level.ts'
import { type ClientOdds, DIRS, EXPIRATION_FROM_MS, TTL_KEYS } from './clients.ts'
import type { World } from './world.ts'

export function startRenewer(world: World, odds: ClientOdds): { stop(): void } {
  const random = world.random.fork()
  let isStopped = false
  const renewal = () => {
    const ms = random.whole(20, odds.ttlMsMax)
    const paths = [...TTL_KEYS, ...DIRS].filter(() => random.chance(0.3))
    return { paths, ttl: { ms, expirationMs: EXPIRATION_FROM_MS + Math.floor(world.nowMs) + ms } }
  }
  const think = (): void =>
    world.timeline.in(random.wait(3 * odds.thinkMs), () => {
      if (isStopped) return
      const member = random.pick(world.members)
      const level = (member.isUp ? member.replica?.store.level : undefined) ?? FeatureLevel.first
      if (level === FeatureLevel.access) world.ask(member, { kind: 'renew', renewals: [renewal(), renewal()] })
      think()
    })
  think()
  return {
    stop() {
      isStopped = true
    },
  }
}

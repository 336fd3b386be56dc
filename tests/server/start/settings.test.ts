/** Every timing that the options allow must pass the checks of the Raft core, because its assertion messages would not help a user. */
import { expect, test } from 'vitest'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import { checkRaftConfig } from '../../../src/raft/config.ts'
import { replicaSettings } from '../../../src/server/start/settings.ts'

test('the Raft core accepts the shortest election timeout allowed for each heartbeat interval', () => {
  for (let heartbeatIntervalMs = 1; heartbeatIntervalMs <= 30; heartbeatIntervalMs++) {
    const options = { heartbeatIntervalMs, electionTimeoutMs: 5 * heartbeatIntervalMs }
    const { raft } = replicaSettings(serverConfig(options, 'data', { client: 1, peer: 2 }), 'a', 2 ** 30, 2 ** 30)
    expect(() => checkRaftConfig(raft), `${heartbeatIntervalMs} ms`).not.toThrow()
  }
})

/**
 * Connects the registrator's container watcher to a fake container engine and an in-memory store, and closes them afterwards.
 *
 * Contains no assertions.
 */
import { onTestFinished } from 'vitest'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { Agent } from '../../src/agents/register/agent.ts'
import { ContainerWatcher, type ContainerWatcherOptions } from '../../src/agents/registrator/container-watcher.ts'
import { ContainerEngine } from '../../src/agents/registrator/engine.ts'
import type { ContainerRules } from '../../src/agents/registrator/metadata.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { eventually } from './eventually.ts'
import { FakeEngine } from './fake-engine.ts'
import { FakeKeyStore } from './fake-key-store.ts'

const RULES: ContainerRules = {
  ...{ hostName: 'h1', ip: '', ownAddress: '10.0.0.5', internal: false, explicit: false, ipLabel: '', tags: '' },
  ...{ defaultCheck: undefined, deregisterAfter: undefined, allowsCommands: false },
}
/** A container with one published port. */
export const WEB = { name: 'web', ports: { '80/tcp': 32_768 } }

/** All of it, not yet begun. */
export async function followerRig(options: Partial<ContainerWatcherOptions> = {}, rules: Partial<ContainerRules> = {}) {
  const fake = await FakeEngine.start()
  const store = new FakeKeyStore()
  const { agent = new Agent({ store, settings: resolveRegistrationOptions({}), log: SILENT_LOG, shutdownMs: 1_000 }) } =
    options
  let listed = 0
  const onListed = async (): Promise<void> => void listed++
  const engine = new ContainerEngine(`unix://${fake.path}`)
  const rest = {
    rules: { ...RULES, ...rules },
    ttl: 30,
    deregister: 'always',
    relistMs: Number.POSITIVE_INFINITY,
    log: SILENT_LOG,
    onListed,
  } as const
  const follower = new ContainerWatcher({ engine, ...rest, ...options, agent })
  onTestFinished(async () => {
    await follower.close()
    await agent.close(false)
  })
  const has = (path: string) => eventually(path, () => store.keys.has(path))
  const lacks = (path: string) => eventually(`no ${path}`, () => !store.keys.has(path))
  return { fake, store, agent, follower, has, lacks, listings: () => listed }
}

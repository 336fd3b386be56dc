/**
 * Sets up one registration on an in-memory store, records its messages, and closes it afterwards.
 *
 * Contains no assertions.
 */

import { onTestFinished } from 'vitest'
import { SharedHeartbeat } from '../../src/agents/register/heartbeat.ts'
import { OutageLog } from '../../src/agents/register/outage-log.ts'
import { Registration } from '../../src/agents/register/registration.ts'
import { Semaphore } from '../../src/agents/register/semaphore.ts'
import type { LayoutName } from '../../src/catalog/layouts/layout.ts'
import { makeInstance } from '../../src/catalog/record.ts'
import { FakeKeyStore } from './fake-key-store.ts'

export const API = makeInstance({ name: 'api', id: 'h:api:80', host: '10.0.0.5', port: 80, ttl: 30 })
export const API_META = '/services/api/_meta/h:api:80'
export const API_ADDRESS = '/services/api/h:api:80'

export interface Times {
  readonly refreshMs?: number
  readonly resyncMs?: number
  readonly layouts?: readonly LayoutName[]
  /** Where another one registers already. */
  readonly store?: FakeKeyStore
}

export function registrationRig(times: Times = {}) {
  const { refreshMs = 20, resyncMs = 100_000, layouts = ['registrator'], store = new FakeKeyStore() } = times
  const lines: string[] = []
  const take = (fields: object, line: string): void => void lines.push(`${line} ${JSON.stringify(fields)}`)
  const log = { debug: take, info: take, warn: take }
  const settings = { layouts, prefix: '/services', domain: 'd', refreshMs, resyncMs }
  const registration = new Registration({
    store,
    settings,
    storeSemaphore: new Semaphore(1),
    outageLog: new OutageLog(log),
    heartbeat: new SharedHeartbeat(store, refreshMs),
    log,
  })
  onTestFinished(async () => {
    store.comeBack()
    await registration.close(false, 1_000)
  })
  return { store, registration, lines }
}

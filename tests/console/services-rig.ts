/** Writes instances as agents do, and finds the rows of the Services page. Contains no assertions. */
import type { Page } from 'playwright-core'
import { onTestFinished } from 'vitest'
import { toCrashRecord } from '../../src/catalog/crash.ts'
import { makeInstance, renderRecord, type ServiceInstance } from '../../src/catalog/record.ts'
import type { MusterClient } from '../../src/entry/client.ts'
import { startServer } from '../../src/entry/server.ts'
import { patientClientOf } from '../support/odd-server.ts'

export async function startMember() {
  const server = await startServer()
  onTestFinished(() => server.stop())
  return { url: server.url, urls: [server.url], client: patientClientOf([server.url]) }
}

export function instanceOf(name: string, fields: Partial<ServiceInstance> = {}): ServiceInstance {
  return makeInstance({ name, id: `${name}-1`, host: '10.0.0.1', port: 80, ttl: 600, ...fields })
}

/** The keys of an instance, as changes of a transaction. */
export function keysOf(instance: ServiceInstance) {
  const { name, id, status, ttl } = instance
  const record = { action: 'set', key: `/services/${name}/_meta/${id}`, value: renderRecord(instance), ttl } as const
  const address = { action: 'set', key: `/services/${name}/${id}`, value: '10.0.0.1:80', ttl } as const
  return status === 'passing' || status === 'warning' ? [record, address] : [record]
}

/** Uses no transaction, so that it works with etcd too. */
export async function register(client: MusterClient, instance: ServiceInstance): Promise<void> {
  for (const { key, value, ttl } of keysOf(instance)) await client.set(key, value, { ttl })
}

/** @param recordTtl How long the record of the crash stays, in seconds. */
export async function crash(client: MusterClient, name: string, recordTtl = 300): Promise<void> {
  await client.delete(`/services/${name}/${name}-1`)
  await register(client, toCrashRecord(instanceOf(name, { ttl: recordTtl }), 'the program exited with status 7', ''))
}

export async function stopCleanly(client: MusterClient, name: string): Promise<void> {
  for (const { key } of keysOf(instanceOf(name)).reverse()) await client.delete(key)
}

export function line(page: Page, text: RegExp) {
  return page.getByRole('list', { name: 'Services' }).getByRole('listitem').filter({ hasText: text }).first()
}

/** Each service with its tags, from the top. */
export async function serviceRows(page: Page): Promise<string[]> {
  return (await page.locator('.service').allInnerTexts()).map((text) => text.replaceAll('\n', ' | '))
}

export function part(page: Page, name: string) {
  return page.getByRole('region', { name, exact: true })
}

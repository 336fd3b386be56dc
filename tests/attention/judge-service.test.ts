/** Tests the rules for one service as a reader of the event stream applies them. */
import { expect, test } from 'vitest'
import { HOUR_MS } from '../../src/attention/item.ts'
import { ServiceChanges } from '../../src/attention/losses.ts'
import { judgeService, mayHaveLosses } from '../../src/attention/services.ts'
import { toCrashRecord } from '../../src/catalog/crash.ts'
import { makeInstance, renderRecord, type ServiceInstance } from '../../src/catalog/record.ts'

const NOW_MS = Date.parse('2027-01-01T12:00:00Z')
const UP = makeInstance({ name: 'web', id: 'a', host: 'h', port: 80, ttl: 30 })
const time = new Date(NOW_MS).toISOString()

/** @param story Steps such as `expire b`, oldest first. `crash` removes the address and writes the record of a crash. */
function changesOf(story: string): ServiceChanges {
  const changes = new ServiceChanges()
  for (const [action, id] of story
    .split(', ')
    .filter(Boolean)
    .map((step) => step.split(' '))) {
    const node = { key: `/services/web/${id}`, ...(action === 'set' && { value: 'h:80' }) }
    changes.addAddressEvent({ action: action === 'crash' ? 'delete' : action, node, time })
    const value = renderRecord(toCrashRecord(UP, 'status 7', time))
    if (action === 'crash')
      changes.addRecordEvent('web', { action: 'set', node: { key: `/services/web/_meta/${id}`, value }, time })
  }
  return changes
}

function labelOf(instances: readonly Partial<ServiceInstance>[], story: string, nowMs = NOW_MS): string | undefined {
  const service = { name: 'web', hasNestedServices: false, changes: changesOf(story) }
  return judgeService({ ...service, instances: instances.map((fields) => ({ ...UP, ...fields })) }, nowMs)?.label
}

test.for([
  [[{}], '', undefined],
  [[{ unconfirmed: true }], '', 'may be down'],
  [[{ status: 'critical' }], '', 'down'],
  [[{ status: 'critical' }, {}], '', 'degraded'],
  [[{ status: 'draining' }], '', 'drained'],
  [[], 'set a, delete a', undefined],
  [[], 'set a, expire a', 'down'],
  [[], 'set a, crash a', 'down'],
  [[], 'expire a, set b, delete b', undefined],
  [[{}], 'expire b, expire c, set a', '2 lost'],
  [[{}], 'expire a, set a', undefined],
  [[{}], 'crash a, crash a, crash a, set a', 'crash loop'],
] as const)('the instances %j after "%s" have the label %s', ([instances, story, label]) => {
  expect(labelOf(instances, story)).toBe(label)
})

test('a loss is forgotten after an hour, unless no instance is left', () => {
  const later = NOW_MS + HOUR_MS
  expect([labelOf([{}], 'expire b', later), labelOf([], 'expire b', later)]).toEqual([undefined, 'down'])
  expect([1, 0].map((serving) => mayHaveLosses({ serving, lastRemovalMs: NOW_MS }, later))).toEqual([false, true])
})

test('keeps a bounded number of changes', () => {
  const stepsOf = (action: string) => Array.from({ length: 2001 }, (_, n) => `${action} ${n}`).join(', ')
  expect(changesOf(stepsOf('expire')).addresses).toHaveLength(2000)
  expect(changesOf(stepsOf('crash'))).toMatchObject({ addresses: { length: 1 }, records: { length: 50 } })
})

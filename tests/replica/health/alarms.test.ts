/** Tests that an alarm about a member's data is logged once and stays active until it is cleared. */
import { expect, test } from 'vitest'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { SILENT } from '../builders.ts'

test('an alarm stays active until it is cleared, and each distinct message is logged once', () => {
  const lines: string[] = []
  const note = (_: object, message: string): void => void lines.push(message)
  const alarms = new Alarms({ ...SILENT, error: note, info: note })
  alarms.raise('MUSTER_DATA_DAMAGED', 'table 5 is damaged')
  alarms.raise('MUSTER_DATA_DAMAGED', 'table 5 is damaged')
  alarms.raise('MUSTER_DATA_DIFFERS', 'b holds other data')
  alarms.raise('MUSTER_DATA_DAMAGED', 'tables 5 and 7 are damaged')
  expect(alarms.list()).toEqual([
    { code: 'MUSTER_DATA_DAMAGED', text: 'tables 5 and 7 are damaged' },
    { code: 'MUSTER_DATA_DIFFERS', text: 'b holds other data' },
  ])
  expect(lines).toEqual(['table 5 is damaged', 'b holds other data', 'tables 5 and 7 are damaged'])
  alarms.clear('MUSTER_DATA_DAMAGED')
  alarms.clear('MUSTER_DATA_DAMAGED')
  expect(alarms.list().map(({ code }) => code)).toEqual(['MUSTER_DATA_DIFFERS'])
  expect(lines).toHaveLength(4)
})

/** Tests the per-second rates of traffic between members. */

import { expect, test } from 'vitest'
import { TrafficMeter } from '../../../src/server/metrics/traffic-rates.ts'
import { testSignal } from '../../support/scratch.ts'

test('computes rates from the traffic between two polls, and returns to zero when idle', () => {
  const counts = { sentAppends: 10, sentBytes: 1000, receivedAppends: 0, receivedBytes: 0 }
  let nowMs = 5_000
  const meter = new TrafficMeter(counts, () => nowMs, testSignal())
  expect(meter.rates).toEqual({ sentAppends: 0, sentBytes: 0, receivedAppends: 0, receivedBytes: 0 })
  counts.sentAppends += 30
  counts.sentBytes += 4000
  counts.receivedBytes += 100
  nowMs += 2_000
  meter.poll()
  expect(meter.rates).toEqual({ sentAppends: 15, sentBytes: 2000, receivedAppends: 0, receivedBytes: 50 })
  meter.poll()
  expect(meter.rates.sentAppends).toBe(15)
  nowMs += 1_000
  meter.poll()
  expect(meter.rates).toEqual({ sentAppends: 0, sentBytes: 0, receivedAppends: 0, receivedBytes: 0 })
})

/** Tests the parsing and validation of the ambassador's listener arguments and options. */
import { describe, expect, test } from 'vitest'
import {
  parseListenAddress,
  parseListeners,
  resolveForwardingOptions,
} from '../../../src/agents/ambassador/settings.ts'

const BAD = expect.objectContaining({ code: 'MUSTER_AMBASSADOR_BAD_SETTINGS' })

describe('listen addresses', () => {
  test('parses HOST:PORT, and defaults to 127.0.0.1 when only a port is given', () => {
    expect(parseListenAddress(':5432')).toEqual({ host: '127.0.0.1', port: 5432 })
    expect(parseListenAddress('0')).toEqual({ host: '127.0.0.1', port: 0 })
    expect(parseListenAddress('0.0.0.0:80')).toEqual({ host: '0.0.0.0', port: 80 })
    expect(parseListenAddress('[::1]:80')).toEqual({ host: '::1', port: 80 })
  })

  test.each(['', 'x', '1.2.3.4', 'a:b', ':65536', '::1:80', '[::1]', 'a b:80', 'a:80/x'])(
    'rejects the invalid address %j',
    (text) => {
      expect(() => parseListenAddress(text)).toThrow(BAD)
    },
  )
})

describe('listener arguments', () => {
  test('are parsed from NAME=ADDRESS', () => {
    expect(parseListeners(['web=:80', 'db=10.0.0.1:5432'], {})).toEqual([
      { service: 'web', listen: { host: '127.0.0.1', port: 80 } },
      { service: 'db', listen: { host: '10.0.0.1', port: 5432 } },
    ])
  })

  test('are rejected if the name or address is missing, the name is hidden, or there are none or too many', () => {
    for (const words of [['web'], ['=:80'], [], Array.from({ length: 101 }, (_, at) => `s${at}=:0`)]) {
      expect(() => parseListeners(words, {})).toThrow(BAD)
    }
    expect(() => parseListeners(['_meta=:80'], {})).toThrow(
      expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_INSTANCE' }),
    )
  })
})

test('timeouts and limits have defaults, and invalid values are rejected', () => {
  expect(resolveForwardingOptions({})).toEqual({
    balance: 'round-robin',
    connectMs: 2_000,
    waitMs: 3_000,
    drainMs: 60_000,
    backoffMsMax: 10_000,
    connectionsMax: 4_096,
  })
  for (const options of [
    { connectMs: 0 },
    { waitMs: -1 },
    { drainMs: 1e12 },
    { connectionsMax: 0 },
    { backoffMsMax: 0.5 },
  ]) {
    expect(() => resolveForwardingOptions(options)).toThrow(BAD)
  }
})

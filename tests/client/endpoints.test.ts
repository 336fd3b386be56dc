/** Tests endpoint selection: ordering, backoff after failures, and endpoints learned from the cluster. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { ENDPOINTS_MAX } from '../../src/client/failover/endpoint-selector.ts'
import { Endpoints } from '../../src/client/failover/endpoints.ts'

const [A, B, C] = ['http://a:1', 'http://b:1', 'http://c:1'] as const

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] })
})
afterEach(() => {
  vi.useRealTimers()
})

describe('endpoints when a CA or certificate is configured', () => {
  const urlsOf = (texts, tls = { caFile: 'ca.pem' }) => new Endpoints(texts, 'given', tls).urls

  test.for([{ ca: 'PEM' }, { caFile: 'f' }, { cert: 'PEM' }, { connectionFile: 'f' }])(
    'HOST:PORT defaults to https with the TLS options %o',
    (tls) => {
      expect(urlsOf(['a:2379'], tls)).toEqual(['https://a:2379'])
      expect(urlsOf(['a:2379'], {})).toEqual(['http://a:2379'])
    },
  )

  test('rejects http unless the host is loopback or an https endpoint is also given', () => {
    expect(() => urlsOf(['http://127.0.0.1:1', 'http://a:1'])).toThrow('http://a:1 has no TLS: use https://a:1')
    expect(urlsOf(['http://127.0.0.1:1'])).toHaveLength(1)
    expect(urlsOf(['http://a:1', 'https://a:2'])).toHaveLength(2)
  })
})

describe('endpoint selection', () => {
  test('starts with the first endpoint in "given" order, and with any endpoint in "random" order', () => {
    expect(new Endpoints([A, B, C], 'given').pick([])).toBe(A)
    const firsts = new Set(Array.from({ length: 200 }, () => new Endpoints([A, B, C], 'random').pick([])))
    expect(firsts).toEqual(new Set([A, B, C]))
  })

  test('keeps the current endpoint until it fails, then keeps the next one', () => {
    const endpoints = new Endpoints([A, B, C], 'given')
    endpoints.markHealthy(A)
    expect(endpoints.pick([])).toBe(A)
    endpoints.markFailed(A)
    expect(endpoints.pick([])).toBe(B)
    endpoints.markHealthy(B)
    vi.advanceTimersByTime(120_000)
    // A may be well again, but nobody has a reason to change.
    expect(endpoints.pick([])).toBe(B)
  })

  test('the backoff of an endpoint does not get shorter as its failures accumulate', () => {
    const endpoints = new Endpoints([A, B], 'given')
    const awayMs = (): number => {
      let ms = 0
      for (; endpoints.pick([B]) !== A || endpoints.pick([]) !== A; ms += 500) {
        // B is down as well: whose time is over first is asked first.
        endpoints.markFailed(B)
        endpoints.markFailed(B)
        vi.advanceTimersByTime(500)
        if (ms > 100_000) break
      }
      return ms
    }
    endpoints.markFailed(A)
    endpoints.markFailed(B)
    endpoints.markFailed(B)
    const once = awayMs()
    for (let failures = 0; failures < 5; failures += 1) endpoints.markFailed(A)
    expect(awayMs()).toBeGreaterThanOrEqual(once)
  })

  test('prefers an endpoint that this call has not tried, even if it is in backoff', () => {
    const endpoints = new Endpoints([A, B, C], 'given')
    endpoints.markFailed(B)
    endpoints.markFailed(C)
    expect(endpoints.pick([A])).toBe(B)
    expect(endpoints.pick([A, B])).toBe(C)
    expect([A, B, C]).toContain(endpoints.pick([A, B, C]))
  })

  test('picks the endpoint whose backoff ends first when all are in backoff', () => {
    const endpoints = new Endpoints([A, B, C], 'given')
    for (const url of [A, A, A, B, C, C]) endpoints.markFailed(url)
    expect(endpoints.pick([])).toBe(B)
    expect(endpoints.pick([A, B, C])).toBe(B)
  })

  test('a successful call to an explicit endpoint clears its backoff but does not make it current', () => {
    const endpoints = new Endpoints([A, B], 'given')
    endpoints.markHealthy(A)
    endpoints.markHealthy(B, true)
    expect(endpoints.pick([])).toBe(A)
    endpoints.markFailed(B)
    endpoints.markHealthy(B, true)
    endpoints.markFailed(A)
    expect(endpoints.pick([])).toBe(B)
  })

  test("a successful response resets an endpoint's failure count", () => {
    const endpoints = new Endpoints([A, B], 'given')
    for (let failures = 0; failures < 10; failures += 1) endpoints.markFailed(A)
    endpoints.markHealthy(A)
    expect(endpoints.pick([])).toBe(A)
    endpoints.markFailed(A)
    vi.advanceTimersByTime(1_000)
    endpoints.markFailed(B)
    expect(endpoints.pick([])).toBe(A)
  })
})

describe('updates and validation of the endpoint list', () => {
  test('adds and replaces learned endpoints, and always keeps the configured ones', () => {
    const endpoints = new Endpoints([A], 'given')
    endpoints.setLearnedUrls([B, `${C}/`, A])
    expect(endpoints.urls.toSorted()).toEqual([A, B, C])
    endpoints.setLearnedUrls([B])
    expect(endpoints.urls).toEqual([A, B])
    endpoints.setLearnedUrls([])
    expect(endpoints.urls).toEqual([A])
  })

  test('keeps the backoff state of an endpoint when the list is updated', () => {
    const endpoints = new Endpoints([A, B], 'given')
    endpoints.markFailed(A)
    endpoints.setLearnedUrls([A, C])
    expect(endpoints.pick([])).toBe(B)
  })

  test('stops using the current endpoint when its member leaves the cluster', () => {
    const endpoints = new Endpoints([A], 'given')
    endpoints.setLearnedUrls([B])
    endpoints.markHealthy(B)
    expect(endpoints.current).toBe(B)
    endpoints.setLearnedUrls([C])
    expect(endpoints.current).toBe(A)
  })

  test('ignores invalid learned URLs, and http URLs when the configured endpoints are https', () => {
    const endpoints = new Endpoints(['https://a:1'], 'given')
    endpoints.setLearnedUrls([B, 'https://b:1', '', 'unix://x', 'ftp://a'])
    expect(endpoints.urls).toEqual(['https://a:1', 'https://b:1'])
  })

  test('holds at most ENDPOINTS_MAX endpoints', () => {
    const endpoints = new Endpoints([A], 'given')
    endpoints.setLearnedUrls(Array.from({ length: 10_000 }, (_, n) => `http://m${n}:1`))
    expect(endpoints.urls).toHaveLength(ENDPOINTS_MAX)
    const tooMany = Array.from({ length: ENDPOINTS_MAX + 1 }, (_, n) => `http://m${n}:1`)
    expect(() => new Endpoints(tooMany, 'given')).toThrow(RangeError)
  })

  test.each(['http://ann:secret@h:1', 'ann:secret@h:1', 'ftp://ann:secret@h', 'http://ann:se/cr@et@h:1'])(
    'rejects %s and masks the password in the error',
    (endpoint) => {
      expect(() => new Endpoints([endpoint], 'given')).toThrow(/"(\w+:\/\/)?\*\*\*@h(:1)?" is not an endpoint/)
    },
  )

  test.each(['h:1/v2', 'http://h:1/v2/keys/', 'http://h/store/v2/keys/a'])(
    'rejects %s because it contains the /v2 API path',
    (url) => {
      expect(() => new Endpoints([url], 'given')).toThrow('leave out /v2')
    },
  )

  test('rejects an empty endpoint list', () => {
    expect(() => new Endpoints([], 'given')).toThrow('no endpoint is given')
  })
})

/** Tests the parsing of keys API requests: every parameter, every error and its precedence, and the resulting operation. */
import { describe, expect, test } from 'vitest'
import { type KeysMethod, type KeysRequest, parseKeysRequest } from '../../../src/http/keys/parse.ts'

const NOW_MS = Date.UTC(2026, 10, 21)

function parse(method: KeysMethod, query: string, body = '', path = '/k'): KeysRequest {
  return parseKeysRequest(method, path, query, body, { wallNowMs: () => NOW_MS })
}

function command(method: KeysMethod, query: string, body = ''): unknown {
  const request = parse(method, query, body)
  return request.kind === 'write' ? request.command : request
}

const METHODS: readonly KeysMethod[] = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE']

/** In the order in which they are checked. */
const FAULTS: readonly (readonly [query: string, code: number, cause: string])[] = [
  ['x=%zz', 210, 'invalid URL escape "%zz"'],
  ['prevIndex=x', 203, 'invalid value for "prevIndex"'],
  ['waitIndex=x', 203, 'invalid value for "waitIndex"'],
  ['recursive=x', 209, 'invalid value for "recursive"'],
  ['sorted=x', 209, 'invalid value for "sorted"'],
  ['wait=x', 209, 'invalid value for "wait"'],
  ['dir=x', 209, 'invalid value for "dir"'],
  ['quorum=x', 209, 'invalid value for "quorum"'],
  ['stream=x', 209, 'invalid value for "stream"'],
  ['prevValue=', 201, '"prevValue" cannot be empty'],
  ['noValueOnSuccess=x', 209, 'invalid value for "noValueOnSuccess"'],
  ['ttl=x', 202, 'invalid value for "ttl"'],
  ['prevExist=x', 209, 'invalid value for prevExist'],
  ['refresh=x', 209, 'invalid value for refresh'],
]

describe('parameter validation', () => {
  test.each(FAULTS)('rejects %s for every method', (query, code, cause) => {
    for (const method of METHODS) expect(parse(method, query)).toEqual({ kind: 'invalid', code, cause })
    expect(parse('PUT', '', query)).toEqual({ kind: 'invalid', code, cause })
  })

  test("reports the first of several errors in etcd's order", () => {
    for (let first = 0; first < FAULTS.length; first++) {
      const later = FAULTS.slice(first).reverse()
      const expected = FAULTS[first]
      expect(parse('GET', later.map(([query]) => query).join('&'))).toMatchObject({
        code: expected?.[1],
        cause: expected?.[2],
      })
    }
  })

  test('rejects wait except on GET, and checks this after boolean flags and before prevValue', () => {
    const fault = { kind: 'invalid', code: 209, cause: '"wait" can only be used with GET requests' }
    for (const method of METHODS.filter((each) => each !== 'GET')) {
      expect(parse(method, 'wait=true')).toEqual(fault)
      expect(parse(method, 'wait=true&prevValue=')).toEqual(fault)
      expect(parse(method, 'wait=true&stream=x')).toMatchObject({ cause: 'invalid value for "stream"' })
    }
  })

  test('refresh requires a ttl and forbids a value, for every method', () => {
    for (const method of METHODS) {
      expect(parse(method, 'refresh=true&ttl=1&value=x')).toMatchObject({ code: 211 })
      expect(parse(method, 'refresh=true&value=x')).toMatchObject({ code: 211 })
      expect(parse(method, 'refresh=true')).toMatchObject({ code: 212 })
      expect(parse(method, 'refresh=true&ttl=')).toMatchObject({ code: 212 })
      expect(parse(method, 'refresh=true&ttl=1&value=').kind).not.toBe('invalid')
      expect(parse(method, 'refresh=false&value=x').kind).not.toBe('invalid')
    }
  })

  test('boolean flags accept exactly the spellings that Go accepts', () => {
    for (const yes of ['1', 't', 'T', 'TRUE', 'true', 'True']) {
      expect(parse('GET', `recursive=${yes}`)).toMatchObject({ recursive: true })
    }
    for (const no of ['0', 'f', 'F', 'FALSE', 'false', 'False']) {
      expect(parse('GET', `recursive=${no}`)).toMatchObject({ recursive: false })
    }
    for (const neither of ['', 'yes', 'tRuE', 'on', '2', ' true']) {
      expect(parse('GET', `recursive=${neither}`)).toMatchObject({ code: 209 })
    }
  })

  test('numbers must be unsigned 64-bit decimal integers', () => {
    for (const bad of ['', '+1', '-1', '1.5', '0x10', '%201', '18446744073709551616', 'Infinity', '1e3']) {
      expect(parse('GET', `waitIndex=${bad}`)).toMatchObject({ code: 203 })
      if (bad !== '') expect(parse('PUT', `ttl=${bad}`)).toMatchObject({ code: 202 })
    }
    expect(parse('GET', 'wait=true&waitIndex=0018')).toMatchObject({ since: 18 })
    expect(parse('GET', 'wait=true&waitIndex=9007199254740991')).toMatchObject({ since: 9007199254740991 })
    expect(parse('GET', 'wait=true&waitIndex=18446744073709551615')).toMatchObject({ since: 18446744073709551615n })
  })
})

describe('decoding the query and the form body', () => {
  test('the body takes precedence over the query, and the first of duplicate parameters wins', () => {
    expect(command('PUT', 'value=query&ttl=1', 'value=body&value=later')).toMatchObject({
      value: 'body',
      ttl: { ms: 1000 },
    })
    expect(command('PUT', 'value=a&value=b')).toMatchObject({ value: 'a' })
    expect(command('PUT', 'dir=true', 'dir=false')).toMatchObject({ dir: false })
  })

  test('names are case-sensitive, unknown names are ignored, and a bare name has an empty value', () => {
    expect(command('PUT', 'VALUE=x&other=y')).toMatchObject({ value: '' })
    expect(command('PUT', 'value')).toMatchObject({ value: '' })
    expect(command('PUT', '&&value=x&=&')).toMatchObject({ value: 'x' })
  })

  test('decodes plus as a space and escapes as UTF-8, and replaces invalid bytes', () => {
    expect(command('PUT', '', 'value=a+b%2Bc%20d')).toMatchObject({ value: 'a b+c d' })
    expect(command('PUT', '', 'value=%C3%A9\xc3\xa9')).toMatchObject({ value: 'éé' })
    expect(command('PUT', '', 'value=%e2%82%ff')).toMatchObject({ value: '\ufffd\ufffd' })
    expect(command('PUT', '', 'v%61lue=x%3D%26')).toMatchObject({ value: 'x=&' })
  })

  test('reports body errors before query errors, and a semicolon before an invalid escape', () => {
    expect(parse('PUT', 'a=%qq', 'b=%zz')).toMatchObject({ cause: 'invalid URL escape "%zz"' })
    expect(parse('PUT', 'a=%qq&b=;')).toMatchObject({ cause: 'invalid semicolon separator in query' })
    expect(parse('PUT', 'a=%4')).toMatchObject({ cause: 'invalid URL escape "%4"' })
    expect(parse('PUT', 'a=%"\x80')).toMatchObject({ cause: 'invalid URL escape "%\\"\\x80"' })
  })
})

describe('mapping a request to an operation', () => {
  const SET = { kind: 'set', path: '/k', value: 'x', dir: false, ttl: undefined, refresh: false }
  const CAS = { kind: 'compareAndSwap', path: '/k', value: 'x', ttl: undefined, refresh: false }

  test.each([
    ['value=x', SET],
    ['value=x&prevIndex=0', SET],
    ['dir=true', { ...SET, value: '', dir: true }],
    ['value=x&prevExist=true', { kind: 'update', path: '/k', value: 'x', ttl: undefined, refresh: false }],
    ['value=x&prevExist=true&prevIndex=7', { ...CAS, prevIndex: 7, prevValue: '' }],
    ['value=x&prevIndex=7', { ...CAS, prevIndex: 7, prevValue: '' }],
    ['value=x&prevValue=y', { ...CAS, prevIndex: 0, prevValue: 'y' }],
    ['value=x&prevExist=false', { kind: 'create', path: '/k', value: 'x', dir: false, ttl: undefined, inOrder: false }],
    [
      'value=x&prevExist=false&prevIndex=7&prevValue=y',
      { kind: 'create', path: '/k', value: 'x', dir: false, ttl: undefined, inOrder: false },
    ],
  ])('PUT with %s maps to the expected command', (query, expected) => {
    expect(command('PUT', query)).toEqual(expected)
  })

  test('POST creates an in-order key and ignores conditions', () => {
    const created = { kind: 'create', path: '/k', value: 'x', dir: false, ttl: undefined, inOrder: true }
    expect(command('POST', 'value=x&prevExist=true&prevIndex=3&prevValue=y')).toEqual(created)
    expect(command('POST', 'dir=1')).toEqual({ ...created, value: '', dir: true })
  })

  test('DELETE maps to compareAndDelete only if it has a value or index to compare', () => {
    expect(command('DELETE', 'dir=true')).toEqual({ kind: 'delete', path: '/k', dir: true, recursive: false })
    expect(command('DELETE', 'recursive=true&prevIndex=0&prevExist=true')).toEqual({
      kind: 'delete',
      path: '/k',
      dir: false,
      recursive: true,
    })
    expect(command('DELETE', 'prevIndex=18446744073709551615&recursive=true')).toEqual({
      kind: 'compareAndDelete',
      path: '/k',
      prevIndex: 18446744073709551615n,
      prevValue: '',
    })
  })

  test('GET maps to a watch or a read, quorum overrides wait, and HEAD ignores quorum', () => {
    expect(parse('GET', 'wait=true&recursive=true&stream=true&waitIndex=4')).toEqual({
      kind: 'watch',
      path: '/k',
      recursive: true,
      stream: true,
      since: 4,
    })
    const read = { kind: 'read', path: '/k', recursive: false, sorted: false, quorum: false }
    expect(parse('GET', 'stream=true')).toEqual(read)
    expect(parse('GET', 'wait=true&quorum=true')).toEqual({ ...read, quorum: true })
    expect(parse('HEAD', 'quorum=true')).toEqual(read)
  })

  test('noValueOnSuccess applies to PUT and POST, but not to DELETE', () => {
    expect(parse('PUT', 'noValueOnSuccess=true')).toMatchObject({ noValueOnSuccess: true })
    expect(parse('POST', 'noValueOnSuccess=true')).toMatchObject({ noValueOnSuccess: true })
    expect(parse('DELETE', 'noValueOnSuccess=true')).toMatchObject({ noValueOnSuccess: false })
  })
})

describe('the ttl parameter', () => {
  test('is seconds from now', () => {
    expect(command('PUT', 'ttl=30')).toMatchObject({ ttl: { ms: 30_000, expirationMs: NOW_MS + 30_000 } })
    expect(command('PUT', 'ttl=0')).toMatchObject({ ttl: { ms: 0, expirationMs: NOW_MS } })
    expect(command('PUT', 'ttl=3153600000')).toMatchObject({ ttl: { expirationMs: NOW_MS + 3_153_600_000_000 } })
    expect(command('PUT', 'ttl=')).toMatchObject({ ttl: undefined })
  })

  test('overflows like a 64-bit count of nanoseconds', () => {
    expect(command('PUT', 'ttl=18446744073709551615')).toMatchObject({
      ttl: { ms: -1000, expirationMs: NOW_MS - 1000 },
    })
  })

  test('is passed to the store unchanged if it overflows to a time before 1970', () => {
    for (const query of ['ttl=9223372036', 'ttl=9223372036&prevExist=true']) {
      const { ttl } = command('PUT', query) as { ttl: { ms: number; expirationMs: number } }
      expect(ttl.expirationMs).toBe(NOW_MS + ttl.ms)
      expect(ttl.expirationMs).toBeLessThan(0)
    }
  })
})

/** What a Content-Type makes of a body. */
import { describe, expect, test } from 'vitest'
import { bodyType } from '../../../src/http/request/media-type.ts'

describe('a form', () => {
  test.each([
    'application/x-www-form-urlencoded',
    'APPLICATION/X-WWW-Form-UrlEncoded',
    'application/x-www-form-urlencoded; charset=utf-8',
    'application/x-www-form-urlencoded; param=value',
    'application/x-www-form-urlencoded;',
    'application/x-www-form-urlencoded ; a="b;c"; d=e',
    'application/x-www-form-urlencoded; a*=x',
    'application/x-www-form-urlencoded; a=1; a=1; b',
  ])('is %s', (header) => {
    expect(bodyType(header)).toBe('form')
  })
})

describe('something else', () => {
  test.each(['', 'application/json', 'text/plain; charset=utf-8', 'text', 'multipart/form-data; boundary=x'])(
    'is %j',
    (header) => {
      expect(bodyType(header)).toBe('other')
    },
  )
})

test.each([';;', '/', 'foo bar', 'a/', 'a/b/c'])('%s is malformed', (header) => {
  expect(bodyType(header)).toEqual({ fault: expect.stringContaining('malformed') })
})

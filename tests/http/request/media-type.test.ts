/** Tests how the Content-Type header classifies a request body. */
import { describe, expect, test } from 'vitest'
import { bodyType } from '../../../src/http/request/media-type.ts'

describe('form content types', () => {
  test.each([
    'application/x-www-form-urlencoded',
    'APPLICATION/X-WWW-Form-UrlEncoded',
    'application/x-www-form-urlencoded; charset=utf-8',
    'application/x-www-form-urlencoded; param=value',
    'application/x-www-form-urlencoded;',
    'application/x-www-form-urlencoded ; a="b;c"; d=e',
    'application/x-www-form-urlencoded; a*=x',
    'application/x-www-form-urlencoded; a=1; a=1; b',
  ])('classifies %s as a form', (header) => {
    expect(bodyType(header)).toBe('form')
  })
})

describe('other content types', () => {
  test.each(['', 'application/json', 'text/plain; charset=utf-8', 'text', 'multipart/form-data; boundary=x'])(
    'does not classify %j as a form',
    (header) => {
      expect(bodyType(header)).toBe('other')
    },
  )
})

test.each([';;', '/', 'foo bar', 'a/', 'a/b/c'])('reports the Content-Type %s as malformed', (header) => {
  expect(bodyType(header)).toEqual({ fault: expect.stringContaining('malformed') })
})

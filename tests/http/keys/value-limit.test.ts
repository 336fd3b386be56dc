/** Tests `--max-value-bytes`. The limit counts UTF-8 bytes, applies to every kind of write, and applies only to values. */
import { expect, onTestFinished, test } from 'vitest'
import { type HttpMember, startHttp } from '../../support/http-member.ts'

async function bounded(valueBytesMax: number): Promise<HttpMember> {
  const http = await startHttp({ limits: { valueBytesMax } })
  onTestFinished(() => http.close())
  return http
}

test('accepts a value of exactly --max-value-bytes bytes and rejects a longer one', async () => {
  const http = await bounded(10)
  const statusOf = async (method: string, form: string): Promise<number> => {
    return (await http.ask(method, '/v2/keys/k', form)).status
  }
  expect(await statusOf('PUT', `value=${'x'.repeat(10)}`)).toBe(201)
  expect(await statusOf('PUT', `value=${'x'.repeat(11)}`)).toBe(400)
  expect(await statusOf('PUT', `value=${'%C3%A4'.repeat(5)}`)).toBe(200)
  expect(await statusOf('PUT', `value=${'%C3%A4'.repeat(5)}x`)).toBe(400)
  expect(await statusOf('PUT', `value=${'x'.repeat(11)}&prevExist=true`)).toBe(400)
  expect((await http.ask('POST', '/v2/keys/d', `value=${'x'.repeat(11)}`)).body).toBe(
    '{"errorCode":209,"message":"Invalid field","cause":"\\"value\\" is too long: at most 10 bytes are taken (--max-value-bytes)","index":0}\n',
  )
  // Keys, and values to compare with, have bounds of their own.
  expect((await http.ask('DELETE', `/v2/keys/k?prevValue=${'x'.repeat(50)}`)).status).toBe(412)
  expect((await http.ask('PUT', `/v2/keys/${'k'.repeat(50)}`, 'value=x')).status).toBe(201)
})

test('accepts a large value when --max-value-bytes is 0', async () => {
  const http = await bounded(0)
  expect((await http.ask('PUT', '/v2/keys/k', `value=${'x'.repeat(1_000_000)}`)).status).toBe(201)
})

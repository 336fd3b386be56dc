/** Tests that the CLI, the client library and discovery trust a CA from the system trust store without further configuration. */

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { TestAuthority } from '../../support/certificates.ts'
import { type Child, NODE, ROOT } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

test('the CLI, the library, healthcheck and discovery trust a CA from the system trust store', async () => {
  const folder = await scratchDir()
  const { certFile, keyFile, trustedCaFile } = await new TestAuthority().writeSide(folder)
  const start = (words: readonly string[], knows = true): Child => {
    const machine = {
      SSL_CERT_DIR: join(folder, 'none'),
      SSL_CERT_FILE: knows ? trustedCaFile : join(folder, 'none.pem'),
    }
    const env = { ...machine, NO_COLOR: '1' }
    return startChild(NODE, words, { env, cwd: ROOT })
  }
  const urls = async (scheme: string): Promise<readonly string[]> => {
    const client = `${scheme}://127.0.0.1:${await freePort()}`
    const peer = `http://127.0.0.1:${await freePort()}`
    return [
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ]
  }
  const served = await urls('https')
  const url = served[1] as string
  const member = start([
    ...[MUSTERD, '--data-dir', join(folder, 'a'), '--cert-file', certFile, '--key-file', keyFile],
    ...served,
  ])
  await member.untilOutput(/^musterd is ready: /m)

  const tool = MUSTER
  const token = '/_etcd/registry/token'
  const set = start([tool, '--endpoints', url, 'set', `${token}/_config/size`, '1'])
  expect(await set.exited, set.stderr).toEqual({ code: 0, signal: null })
  const stranger = start([tool, '--endpoints', url, 'get', `${token}/_config/size`], false)
  expect((await stranger.exited).code).toBeGreaterThan(0)

  const healthy = start([tool, 'healthcheck', '--url', url])
  expect(await healthy.exited, healthy.stderr).toEqual({ code: 0, signal: null })

  const script = `
    import { MusterClient } from ${JSON.stringify(join(ROOT, 'src/entry/client.ts'))}
    await using client = new MusterClient({ endpoints: ['${url}'] })
    console.log((await client.get('${token}/_config/size')).value)`
  const library = start(['--input-type=module', '--eval', script])
  expect(await library.exited, library.stderr).toEqual({ code: 0, signal: null })
  expect(library.stdout).toBe('1\n')

  const found = [MUSTERD, '--data-dir', join(folder, 'b'), '--discovery', `${url}/v2/keys${token}`]
  await start([...found, ...(await urls('http'))]).untilOutput(/^musterd is ready: member /m)
})

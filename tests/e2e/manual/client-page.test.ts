/** Tests that the examples in docs/client.md and docs/embedded.md compile, and run in order against a fresh server. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type ClientOptions, MusterClient } from '../../../src/entry/client.ts'
import { type EmbeddedServer, type ServerOptions, startServer } from '../../../src/entry/server.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { NODE, ROOT } from '../../support/child.ts'
import { freePort } from '../../support/free-port.ts'
import { writePrograms } from '../../support/page-programs.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const PAGES = { 'client.md': 11, 'embedded.md': 3 }
const PASSWORD = 'SHOP-PASSWORD'

/** A member with TLS at which only `user` may write, and only below /config/shop. */
async function securedMember(tls: ServerOptions, user: string): Promise<EmbeddedServer> {
  const server = await startServer(tls)
  onTestFinished(() => server.stop())
  const client = server.client()
  const put = async (path: string, body: object): Promise<void> => {
    expect((await client.request('PUT', `/v2/auth/${path}`, { body })).status).toBeLessThan(300)
  }
  await put('roles/guest', { role: 'guest', permissions: { kv: { read: ['/*'], write: [] } } })
  await put('roles/shop', { role: 'shop', permissions: { kv: { read: ['/config/shop*'], write: ['/config/shop*'] } } })
  await put(`users/${user}`, { user, password: PASSWORD, roles: ['shop'] })
  await put('users/root', { user: 'root', password: 'another' })
  await put('enable', {})
  return server
}

/** Writes the files that "Logins and TLS" reads, and starts its two members. @returns their addresses, by those of the page. */
async function securedMembers(folder: string): Promise<readonly (readonly [string, string])[]> {
  const authority = new TestAuthority()
  const { certFile, keyFile, trustedCaFile } = await authority.writeSide(folder)
  const { cert, key } = authority.issue({ cn: 'client' })
  await writeFile(join(folder, 'client.pem'), cert)
  await writeFile(join(folder, 'client-key.pem'), key)
  const [byPassword, byCertificate] = await Promise.all([
    securedMember({ certFile, keyFile }, 'shop'),
    securedMember({ certFile, keyFile, trustedCaFile, clientCertAuth: true }, 'client'),
  ])

  // Each thing that the examples give is needed, and without it the error is the one in the page's table.
  const tls = { ca: authority.cert }
  const refuses = async ({ url }: EmbeddedServer, options: Partial<ClientOptions>, code: string | number) => {
    await using client = new MusterClient({ endpoints: [url], retry: { attemptsMax: 1 }, ...options })
    await expect(client.set('/config/shop/colour', 'red')).rejects.toMatchObject({ code })
  }
  await refuses(byPassword, { auth: `shop:${PASSWORD}` }, 'MUSTER_CLIENT_UNREACHABLE')
  await refuses(byPassword, { tls }, 110)
  await using mistyped = new MusterClient({ endpoints: [byPassword.url], tls, auth: 'shop:mistyped' })
  await expect(mistyped.watch('/config/shop').next()).rejects.toMatchObject({ code: 110 })
  await refuses(byPassword, { tls: { ...tls, servername: 'other.example' } }, 'MUSTER_CLIENT_UNREACHABLE')
  await refuses(byCertificate, { tls }, 'MUSTER_CLIENT_UNREACHABLE')
  return [
    ['10.0.0.1:2379', new URL(byPassword.url).host],
    ['10.0.0.2:2379', new URL(byCertificate.url).host],
  ]
}

test.each(Object.entries(PAGES))(
  'every example of docs/%s compiles and runs',
  { timeout: 240_000 },
  async (page, count) => {
    const server = await startServer()
    onTestFinished(() => server.stop())
    const addresses = new Map([['127.0.0.1:2379', new URL(server.url).host]])
    for (const peer of ['12380', '22380', '32380']) addresses.set(`127.0.0.1:${peer}`, `127.0.0.1:${await freePort()}`)
    const folder = await scratchDir()
    if (page === 'client.md') for (const [shown, real] of await securedMembers(folder)) addresses.set(shown, real)
    const files = await writePrograms(`docs/${page}`, folder, addresses)
    expect(files).toHaveLength(count)

    await writeFile(join(folder, 'package.json'), '{ "type": "module" }')
    await writeFile(
      join(folder, 'tsconfig.json'),
      JSON.stringify({
        extends: join(ROOT, 'tsconfig.json'),
        compilerOptions: {
          typeRoots: [join(ROOT, 'node_modules/@types')],
          rewriteRelativeImportExtensions: false,
          allowImportingTsExtensions: true,
        },
        include: ['*.ts'],
      }),
    )
    const compiler = startChild(join(ROOT, 'node_modules/.bin/tsc'), ['-p', folder])
    expect(await compiler.exited, compiler.stdout).toMatchObject({ code: 0 })

    // One process: what an example leaves open would keep it from ending.
    const runner = join(folder, 'run.mjs')
    await writeFile(runner, files.map((file) => `await import(${JSON.stringify(file)})\nconsole.log('ran')\n`).join(''))
    const running = startChild(NODE, [runner], { cwd: folder, env: { SHOP_PASSWORD: PASSWORD } })
    expect(await running.exited, running.stdout + running.stderr).toEqual({ code: 0, signal: null })
    expect(running.stdout.match(/^ran$/gm)).toHaveLength(files.length)
  },
)

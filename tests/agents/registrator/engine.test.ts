/** Tests the container engine's address, API version negotiation, and the differences between Podman and Docker. */
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { engineTarget, readEngineTls } from '../../../src/agents/engine-target.ts'
import { ContainerEngine } from '../../../src/agents/registrator/engine.ts'
import { parseEvent } from '../../../src/agents/registrator/engine-json.ts'
import { versionPath } from '../../../src/agents/registrator/version.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { FakeEngine } from '../../support/fake-engine.ts'
import { followerRig, WEB } from '../../support/follower-rig.ts'
import { scratchDir } from '../../support/scratch.ts'

const never = new AbortController().signal

test.each([
  ['tcp://10.0.0.1:2375', 'http://10.0.0.1:2375'],
  ['tcp://10.0.0.1', 'http://10.0.0.1:2375'],
  ['10.0.0.1', 'http://10.0.0.1:2375'],
  ['docker.local:4243', 'http://docker.local:4243'],
  ['http://[::1]:1/', 'http://[::1]:1'],
  ['https://docker.local', 'https://docker.local:2376'],
])('parses the engine address %s', (text, origin) => expect(engineTarget(text).origin).toBe(origin))

test('uses HTTPS and port 2376 when certificates are given', () => {
  expect(engineTarget('tcp://10.0.0.1', { ca: 'x' })).toMatchObject({ origin: 'https://10.0.0.1:2376' })
})

test.each(['/run/docker.sock', 'unix:///run/docker.sock'])('parses %s as a Unix socket', (text) => {
  expect(engineTarget(text)).toMatchObject({ options: { socketPath: '/run/docker.sock' } })
})

test.each(['ssh://host', 'tcp://', 'unix://x', 'tcp://h:99999', 'npipe:////./pipe/docker_engine', ''])(
  'rejects the invalid engine address "%s"',
  (text) => {
    expect(() => new ContainerEngine(text)).toThrow(expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_SETTINGS' }))
  },
)

test.each([
  [{ ApiVersion: '1.41', MinAPIVersion: '1.24' }, '/v1.41'],
  [{ ApiVersion: '1.52', MinAPIVersion: '1.24' }, '/v1.44'],
  [{ ApiVersion: '1.52', MinAPIVersion: '1.48' }, '/v1.48'],
  [{ ApiVersion: '1.9' }, '/v1.9'],
  [{ ApiVersion: 1.41 }, ''],
  [{ ApiVersion: '../x' }, ''],
  [null, ''],
])('for an engine that reports the version %j, API paths begin with "%s"', (said, path) =>
  expect(versionPath(said)).toBe(path),
)

test.each([
  [{ ApiVersion: '1.41' }, '/v1.41/containers/json'],
  [undefined, '/containers/json'],
])('requests /version before any other call (response: %j)', async (version, path) => {
  const fake = await FakeEngine.start()
  fake.version = version
  await new ContainerEngine(fake.path).list(never)
  expect(fake.paths).toEqual(['/version', path])
})

test('connects to an engine over TLS with the certificates from a directory', async () => {
  const authority = new TestAuthority()
  const pair = authority.issue()
  const folder = await scratchDir()
  await writeFile(join(folder, 'ca.pem'), authority.cert)
  await writeFile(join(folder, 'cert.pem'), pair.cert)
  await writeFile(join(folder, 'key.pem'), pair.key)
  const options = { cert: pair.cert, key: pair.key, ca: authority.cert, requestCert: true, rejectUnauthorized: true }
  const server = createServer(options, (request, response) => {
    response.end(JSON.stringify(request.url === '/version' ? {} : [{ Id: 'a' }]))
  })
  const port = await new Promise<number>((done) => {
    server.listen(0, '127.0.0.1', () => done((server.address() as { readonly port: number }).port))
  })
  onTestFinished(() => void server.close())
  const { containers } = await new ContainerEngine(`tcp://127.0.0.1:${port}`, readEngineTls(folder)).list(never)
  expect([...containers.keys()]).toEqual(['a'])
  await expect(new ContainerEngine(`https://127.0.0.1:${port}`).list(never)).rejects.toMatchObject({
    code: 'MUSTER_REGISTER_ENGINE',
  })
})

test('the error for a directory without certificates names the directory', async () => {
  const folder = await scratchDir()
  expect(() => readEngineTls(folder)).toThrow(
    `"${folder}" has no ca.pem or cert.pem: set DOCKER_CERT_PATH to their folder`,
  )
})

test.each([
  ['Docker', { Type: 'container', Action: 'destroy', Actor: { ID: 'a' } }, { id: 'a', isRemoval: true }],
  [
    'Docker',
    { Type: 'network', Action: 'connect', Actor: { ID: 'n', Attributes: { container: 'a' } } },
    { id: 'a', isRemoval: false },
  ],
  ['Docker before 1.10', { status: 'die', id: 'a', from: 'web' }, { id: 'a', isRemoval: false }],
  ['Podman', { Type: 'container', Action: 'remove', Actor: { ID: 'a' } }, { id: 'a', isRemoval: true }],
  [
    'Podman',
    { Type: 'network', Action: 'connect', Actor: { ID: 'a', Attributes: { name: 'n' } } },
    { id: 'a', isRemoval: false },
  ],
])('parses an event from %s: %j', (_, said, event) => expect(parseEvent(said)).toEqual(event))

test('deregisters a container on Podman\'s "died" event, also if Podman no longer knows the container', async () => {
  const { fake, follower, has, lacks } = await followerRig()
  const [web, api] = [fake.run(WEB), fake.run({ name: 'api', ports: { '80/tcp': 9_000 } })]
  await follower.start()
  await has('/services/web/h1:web:80')
  await has('/services/api/h1:api:80')
  fake.die(web, 0, false)
  fake.tell('died', web)
  await lacks('/services/web/_meta/h1:web:80')
  fake.silences.set(api, 'forgets')
  fake.tell('died', api)
  await lacks('/services/api/_meta/h1:api:80')
})

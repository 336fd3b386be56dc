/** Checks of the container image that do not require building it. The other checks are in run.sh. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { lastStage } from '../../scripts/package/dockerfile.ts'
import { bundledPackages } from '../../scripts/package/npm-packages.ts'
import { ROOT } from '../support/child.ts'

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { readonly version: string }

test("the image's version label matches the package version", () => {
  expect(lastStage(join(ROOT, 'Dockerfile')).Labels['org.opencontainers.image.version']).toBe(version)
})

test('the parsed Dockerfile has the expected user, entrypoint, volume, ports and health check', () => {
  expect(lastStage(join(ROOT, 'Dockerfile'))).toMatchObject({
    User: '1000:1000',
    Entrypoint: ['musterd'],
    StopSignal: 'SIGTERM',
    Volumes: { '/data': {} },
    ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
    Env: expect.arrayContaining(['ETCD_DATA_DIR=/data', 'ETCD_LOG_FORMAT=json']),
    Healthcheck: {
      Test: ['CMD', 'muster', 'healthcheck'],
      Interval: 10e9,
      Timeout: 5e9,
      StartPeriod: 15e9,
      Retries: 3,
    },
  })
})

test('the bill of materials lists the bundled server and console packages with their licenses', () => {
  const packages = bundledPackages()
  expect(packages.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['fastify', 'avvio', 'classic-level', 'preact']),
  )
  expect(packages.map(({ name }) => name)).not.toContain('vitest')
  for (const { name, license, integrity } of packages)
    expect({ name, license, integrity }).toMatchObject({
      license: expect.stringMatching(/^[\w(]/),
      integrity: expect.stringMatching(/^sha512-/),
    })
})

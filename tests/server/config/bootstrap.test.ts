/**
 * Tests the first-start check that the name, the advertised peer URLs and the initial cluster are consistent, and the error for each
 * mismatch.
 */
import { expect, test } from 'vitest'
import { BootstrapError, checkBootstrap } from '../../../src/server/config/bootstrap.ts'
import { loadConfig } from '../../../src/server/config/load.ts'

/** The code and sentence of what is wrong, or `undefined`. */
function problem(...argv: string[]): readonly [string, string] | undefined {
  const loaded = loadConfig(argv, {})
  if ('exit' in loaded) throw new Error(loaded.exit.stderr)
  try {
    checkBootstrap(loaded.config)
    return undefined
  } catch (error) {
    if (!(error instanceof BootstrapError)) throw error
    return [error.code, error.message]
  }
}

const ADVERTISED = '--initial-advertise-peer-urls=http://10.0.0.1:2380'

test('accepts the defaults, with or without a custom --name', () => {
  expect(problem()).toBeUndefined()
  expect(problem('--name=n1')).toBeUndefined()
})

test('accepts an initial cluster that lists this member with its advertised URLs', () => {
  expect(
    problem('--name=a', ADVERTISED, '--initial-cluster=b=http://10.0.0.2:2380,a=http://10.0.0.1:2380'),
  ).toBeUndefined()
})

test('treats localhost and 127.0.0.1 as the same host', () => {
  expect(problem('--initial-cluster=default=http://127.0.0.1:2380')).toBeUndefined()
})

test('rejects a name that is missing from --initial-cluster', () => {
  expect(problem('--name=q', ADVERTISED, '--initial-cluster=a=http://10.0.0.1:2380')).toEqual([
    'MUSTER_NAME_NOT_IN_CLUSTER',
    'couldn\'t find local name "q" in the initial cluster configuration',
  ])
})

test('rejects a peer URL that is in only one of --initial-cluster and --initial-advertise-peer-urls', () => {
  expect(problem('--name=a', ADVERTISED, '--initial-cluster=a=http://10.0.0.9:2380')).toEqual([
    'MUSTER_PEER_URLS_MISMATCH',
    '--initial-cluster has a=http://10.0.0.9:2380 but missing from --initial-advertise-peer-urls=http://10.0.0.1:2380',
  ])
  expect(problem('--name=a', `${ADVERTISED},http://10.0.0.1:7001`, '--initial-cluster=a=http://10.0.0.1:2380')).toEqual(
    [
      'MUSTER_PEER_URLS_MISMATCH',
      '--initial-advertise-peer-urls has http://10.0.0.1:7001 but missing from --initial-cluster=a=http://10.0.0.1:2380',
    ],
  )
})

test('rejects a peer URL that two members share', () => {
  expect(problem('--name=a', ADVERTISED, '--initial-cluster=a=http://10.0.0.1:2380,b=http://10.0.0.1:2380')).toEqual([
    'MUSTER_PEER_URL_DUPLICATE',
    'initial cluster a=http://10.0.0.1:2380,b=http://10.0.0.1:2380 has duplicate url',
  ])
})

test('rejects an empty --initial-cluster instead of bootstrapping a single-member cluster', () => {
  expect(problem('--initial-cluster=')).toEqual([
    'MUSTER_NAME_NOT_IN_CLUSTER',
    expect.stringContaining('names no member'),
  ])
})

/** Tests the file in which a proxy saves the member list. */
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { clusterFile, readClusterFile, writeClusterFile } from '../../../src/server/proxy/cluster-file.ts'
import { scratchDir } from '../../support/scratch.ts'

test("saves peer URLs in etcd's format, in a directory that only the owner can access", async () => {
  const folder = await scratchDir()
  await writeClusterFile(folder, { peerUrls: ['http://10.0.0.1:2380', 'http://10.0.0.2:2380'] })
  expect(await readFile(clusterFile(folder), 'utf8')).toBe(
    '{"PeerURLs":["http://10.0.0.1:2380","http://10.0.0.2:2380"]}',
  )
  expect((await stat(dirname(clusterFile(folder)))).mode & 0o777).toBe(0o700)
  const saved = {
    peerUrls: ['http://10.0.0.3:2380'],
    identity: { clusterId: 'c1', founding: 'f1', disks: { a1: 'd1' } },
  }
  await writeClusterFile(folder, saved)
  expect(await readClusterFile(folder)).toEqual(saved)
})

test.each(['', '{"PeerURLs":', '{"PeerURLs":[]}', '[]', 'null'])(
  'treats a cluster file that contains %j as missing',
  async (text) => {
    const folder = await scratchDir()
    expect(await readClusterFile(folder)).toBeUndefined()
    await mkdir(dirname(clusterFile(folder)))
    await writeFile(clusterFile(folder), text)
    expect(await readClusterFile(folder)).toBeUndefined()
  },
)

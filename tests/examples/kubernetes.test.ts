/** Tests what `examples/kubernetes` sends to Kubernetes. It needs no cluster: `tests/kubernetes/` has the tests that run on one. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { ROOT } from '../support/child.ts'
import { initCluster } from '../support/init-cluster.ts'

const FOLDER = join(ROOT, 'examples/kubernetes')

/** It reports $RUNNING pods, and prints what it would apply. */
const KUBECTL = `#!/bin/sh
case $* in
  apply*) PATH=\${PATH#*:} exec kubectl kustomize . ;;
  *'get statefulset'*) echo "$RUNNING" ;;
esac
`

async function initExample(count) {
  const shell = await initCluster([])
  cpSync(FOLDER, shell.folder, { recursive: true, filter: (path) => !path.endsWith('muster-cluster') })
  mkdirSync(shell.path('stand-in'))
  writeFileSync(shell.path('stand-in/kubectl'), KUBECTL, { mode: 0o755 })
  const members = Array.from({ length: count }, (_, n) => `muster-${n}=muster-${n}.muster-members.blue.svc`)
  await shell.run(`muster init ${members.join(' ')}`)
  return { ...shell, apply: 'PATH=$PWD/stand-in:$PATH ./apply' }
}

const parseManifests = (text) => parseAllDocuments(text).map((document) => document.toJS())

test.each([
  [3, 2],
  [4, 3],
  [5, 3],
])('for %i members, apply makes as many pods and Secrets, and a budget of %i', async (count, majority) => {
  const { run, apply, read } = await initExample(count)
  const manifests = parseManifests(await run(apply))
  const ofKind = (kind) => manifests.filter((one) => one.kind === kind)
  expect(new Set(manifests.map(({ metadata }) => metadata.namespace))).toEqual(new Set(['blue']))
  expect(ofKind('StatefulSet')[0].spec.replicas).toBe(count)
  expect(ofKind('PodDisruptionBudget')[0].spec.minAvailable).toBe(majority)
  expect(ofKind('Secret')).toHaveLength(count)
  for (const { metadata, data } of ofKind('Secret'))
    for (const name of ['musterd.yaml', 'peer.pem'])
      expect(atob(data[name])).toBe(read(`muster-cluster/${metadata.name}/${name}`))
  const sent = ofKind('Secret').flatMap(({ data }) => Object.values(data).map(atob))
  expect(sent).not.toContain(read('muster-cluster/admin/ca-key.pem'))
  expect(sent.join()).not.toContain(JSON.parse(read('muster-cluster/admin/connection.json')).token)
})

test('apply refuses to scale down, to leave out a folder, and to add a member that has no mount', async () => {
  const { apply, refusal } = await initExample(6)
  expect(await refusal(`RUNNING=7 ${apply}`)).toContain('has 6 members, but 7 pods run')
  expect(await refusal(apply)).toContain('add a volume and a mount for muster-5')
  expect(await refusal(`rm -r muster-cluster/muster-1 && ${apply}`)).toContain('has no folder for muster-1')
})

test('all containers of the overlay and the sidecars have the image of this version', async () => {
  const { run, apply } = await initExample(3)
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const text = (await run(apply)) + readFileSync(join(FOLDER, 'apps/front.yaml'), 'utf8')
  expect(text.match(/(?<=image: ).*muster.*/g)).toEqual(Array(5).fill(`registry.example.com/muster:${version}`))
})

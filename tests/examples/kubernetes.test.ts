/** Validates every field of the manifests with kubectl. This needs no Kubernetes cluster. */
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { ROOT } from '../support/child.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const FOLDER = join(ROOT, 'examples/kubernetes')

interface Manifest {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly spec: Readonly<Record<string, unknown>>
}

function manifests(file: string): readonly Manifest[] {
  return parseAllDocuments(readFileSync(join(FOLDER, file), 'utf8')).map((document) => document.toJS() as Manifest)
}

async function kubectl(...words: readonly string[]): Promise<unknown> {
  const child = startChild('kubectl', words, { cwd: FOLDER })
  const { code } = await child.exited
  expect(code, child.stderr).toBe(0)
  return JSON.parse(child.stdout)
}

/** Reads it into Kubernetes' own types, where fields that do not exist get lost, and writes it again. */
async function asKubernetesHasIt(manifest: Manifest): Promise<unknown> {
  const file = join(await scratchDir(), 'manifest.json')
  await writeFile(file, JSON.stringify(manifest))
  // Something has to change, or nothing is written.
  const [what, value] = manifest.kind === 'Service' ? ['selector', 'app=muster'] : ['serviceaccount', 'any']
  return kubectl('set', what, value, '--local', '--filename', file, '--output', 'json')
}

test('kubectl recognizes every field in the manifests', async () => {
  for (const manifest of [...manifests('muster.yaml'), ...manifests('backup.yaml')]) {
    if (manifest.kind === 'StatefulSet' || manifest.kind === 'Service') {
      expect(await asKubernetesHasIt(manifest)).toMatchObject(manifest)
    }
    if (manifest.kind === 'CronJob') {
      // Older ones know this kind under another version, and jobs just the same.
      const { spec } = manifest.spec['jobTemplate'] as { readonly spec: Manifest['spec'] }
      const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: manifest.metadata, spec }
      expect(await asKubernetesHasIt(job)).toMatchObject(job)
    }
  }
})

test('the Services, the PodDisruptionBudget and the member list match the StatefulSet', () => {
  const all = manifests('muster.yaml')
  const of = (kind: string): Manifest => all.find((one) => one.kind === kind) as Manifest
  const { spec } = of('StatefulSet') as unknown as {
    readonly spec: {
      readonly replicas: number
      readonly serviceName: string
      readonly selector: unknown
      readonly template: { readonly metadata: { readonly labels: Readonly<Record<string, string>> } }
    }
  }
  const { labels } = spec.template.metadata
  expect(spec.selector).toEqual({ matchLabels: labels })
  expect(of('PodDisruptionBudget').spec).toEqual({ maxUnavailable: 1, selector: { matchLabels: labels } })
  const services = all.filter(({ kind }) => kind === 'Service')
  for (const service of services) expect(service.spec['selector']).toEqual(labels)
  expect(services.find(({ metadata }) => metadata.name === spec.serviceName)?.spec['clusterIP']).toBe('None')
  const members = Array.from(
    { length: spec.replicas },
    (_, n) => `muster-${n}=http://muster-${n}.${spec.serviceName}:2380`,
  )
  expect(JSON.stringify(spec)).toContain(JSON.stringify(members.join()))
})

test('the restore patch is valid, and its init container uses the same environment as the member', async () => {
  const [set] = manifests('muster.yaml').filter(({ kind }) => kind === 'StatefulSet')
  const file = join(await scratchDir(), 'set.json')
  await writeFile(file, JSON.stringify(set))
  const patch = readFileSync(join(FOLDER, 'restore.yaml'), 'utf8')
  const words = ['--local', '--filename', file, '--patch', JSON.stringify(parse(patch)), '--output', 'json']
  const patched = (await kubectl('patch', ...words)) as Manifest
  expect(await asKubernetesHasIt(patched)).toMatchObject(patched)
  const { initContainers, containers } = (patched.spec['template'] as { readonly spec: Record<string, unknown> })
    .spec as unknown as Record<string, readonly { readonly env: readonly { readonly name: string }[] }[]>
  const [restore, member] = [initContainers?.[0]?.env ?? [], containers?.[0]?.env ?? []]
  expect(restore.length).toBeGreaterThan(0)
  expect(member).toEqual(expect.arrayContaining([...restore]))
})

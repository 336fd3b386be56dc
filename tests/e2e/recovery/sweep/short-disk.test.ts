/** Tests the rewrite that frees a nearly full disk after most keys were deleted, when any single file operation of it fails. Needs root. */
import { createHash } from 'node:crypto'
import { cp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { getuid } from 'node:process'
import { expect, test, vi } from 'vitest'
import { MUSTERD } from '../../../support/commands.ts'
import { eventually } from '../../../support/eventually.ts'
import { MemberProcess, memberArgs, planMembers } from '../../../support/member-process.ts'
import { scratchDir } from '../../../support/scratch.ts'
import { fillDisk, mountDisk } from '../../../support/small-disk.ts'
import { keysIn, putAll, serves } from './lone.ts'
import { SWEEP_MS_MAX, sweep } from './sweep.ts'

vi.setConfig({ testTimeout: SWEEP_MS_MAX })

/** 600 kB that do not compress. */
const bulk = (name: string): string =>
  createHash('shake256', { outputLength: 450_000 }).update(name).digest('base64url')

test.skipIf(getuid?.() !== 0)('no key is lost or comes back when a file operation fails in the rewrite', async () => {
  const folder = await scratchDir()
  const [spec] = await planMembers(['m1'], folder, [])
  const { dataDir } = spec
  const member = new MemberProcess(spec)
  const [original, foreignFile] = [join(folder, 'original'), join(dataDir, '.foreign')]
  await member.start()
  const kept = await putAll(member.url, 'kept', 20)
  const spare = {}
  for (let at = 0; at < 14; at++) Object.assign(spare, await putAll(member.url, `spare/${at}`, 1, bulk(`${at}`)))
  await member.terminate()
  await cp(dataDir, original, { recursive: true })
  mountDisk(dataDir, 64)

  await sweep(async (fault) => {
    for (const name of await readdir(dataDir)) await rm(join(dataDir, name), { recursive: true })
    await cp(original, dataDir, { recursive: true })
    fillDisk(foreignFile, 9)
    const child = fault.start(dataDir, [MUSTERD, ...memberArgs(spec)])
    await serves(child, fault)
    await child.untilOutput(/MUSTER_NO_SPACE/)
    fault.arm()
    const removal = await fetch(`${member.url}/v2/keys/spare?recursive=true`, { method: 'DELETE' }).catch(() => {})
    await eventually('an overwrite or the fault', async () => {
      const more = await putAll(member.url, 'kept', 1)
      return '/kept/0' in more || child.exit !== undefined || /cannot rewrite/.test(child.stderr)
    })
    await child.end()
    // Only a new LevelDB has the first manifest.
    if (fault.isNone) expect(fault.calls()).toContain('openat /db/store/keys-2/MANIFEST-000001')
    await rm(foreignFile)
    const keys = await keysIn(dataDir)
    const isRemoved = removal?.ok || !('/spare/0/0' in keys)
    expect(keys).toEqual(isRemoved ? kept : { ...kept, ...spare })
  })
})

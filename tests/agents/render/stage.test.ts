/** Tests staging and installing a file: symlinks, bind mounts, disk errors, and the reload afterwards. */

import { spawnSync } from 'node:child_process'
import files, { chmod, lstat, mkdir, readdir, readFile, readlink, stat, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { stageFile, stageRollbackCopy } from '../../../src/agents/render/stage.ts'
import { replaceBuiltin } from '../../support/builtins.ts'
import { NODE, ROOT } from '../../support/child.ts'
import { quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { startRenderRig } from '../../support/render-rig.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

/** Files and folders that cannot be written to the disk; places that nothing can be renamed to. */
const [broken, mounted] = [new Set<string>(), new Set<string>()]
/** Files that seem to belong to another user. */
const strangers = new Set<string>()

replaceBuiltin(files, (real) => {
  return {
    lstat: async (path: string, ...rest: never[]) =>
      Object.assign(await real.lstat(path, ...rest), strangers.has(path) && { uid: 4242 }),
    open: async (path: string, ...rest: never[]) => {
      // As for users other than root, as whom this may run.
      const isForbidden = (rest[0] as unknown) === 'r+' && ((await real.stat(path)).mode & 0o200) === 0
      if (isForbidden) throw Object.assign(new Error('denied'), { code: 'EACCES' })
      const file = await real.open(path, ...rest)
      if (broken.has(path)) file.sync = () => Promise.reject(new Error('EIO: i/o error'))
      return file
    },
    rename: (from: string, to: string) =>
      mounted.has(to) ? Promise.reject(Object.assign(new Error('busy'), { code: 'EBUSY' })) : real.rename(from, to),
  }
})

const hasNamespaces = spawnSync('unshare', ['-rnm', 'true']).status === 0
const rule = (dest: string) => ({ dest, mode: undefined, uid: undefined, gid: undefined, backup: false })

const modeOf = async (path: string) => (await stat(path)).mode & 0o777

describe('a staged file', () => {
  test.for([
    [0o022, {}, 0o644],
    [0o027, {}, 0o640],
    [0o077, {}, 0o600],
    [0o022, { isPrivate: true }, 0o600],
    [0o077, { isPrivate: true, mode: 0o644 }, 0o644],
  ])('gets its mode from the umask %o and the options %o if it is new', async ([umask, more, expected]) => {
    const dest = join(await scratchDir(), 'file')
    const before = process.umask(umask)
    onTestFinished(() => void process.umask(before))
    const staged = await stageFile({ ...rule(dest), ...more }, 'x')
    expect(await modeOf(staged.path)).toBe(expected)
    await staged.replace()
    expect(await modeOf(dest)).toBe(expected)
  })

  test("keeps the old file's mode, and its backups are no more readable than the new file", async () => {
    const dest = join(await scratchDir(), 'file')
    await writeFile(dest, 'before')
    await chmod(dest, 0o644)
    await (await stageFile({ ...rule(dest), isPrivate: true }, 'open')).replace()
    expect(await modeOf(dest)).toBe(0o644)
    const spare = await stageRollbackCopy(dest)
    await (await stageFile({ ...rule(dest), mode: 0o600, backup: true }, 'secret')).replace()
    expect(await Promise.all([dest, `${dest}.bak`, spare.path].map(modeOf))).toEqual([0o600, 0o600, 0o600])
    await spare.replace()
    expect([await readFile(dest, 'utf8'), await modeOf(dest)]).toEqual(['open', 0o644])
  })

  test('is refused if another user owns the destination in a world-writable directory', async () => {
    const dest = join(await scratchDir(), 'file')
    await chmod(dirname(dest), 0o1777)
    await writeFile(dest, '')
    strangers.add(dest)
    await expect(stageFile(rule(dest), 'secret')).rejects.toThrow('belongs to another user')
  })

  test('replaces the target of a symlink and keeps the link', async () => {
    const folder = await scratchDir()
    await mkdir(join(folder, 'real'))
    await writeFile(join(folder, 'real/file'), 'before')
    await symlink(join(folder, 'real/file'), join(folder, 'link'))
    const staged = await stageFile(rule(join(folder, 'link')), 'after')
    expect(staged.path).toContain('/real/.file.')
    await staged.replace()
    expect(await readFile(join(folder, 'real/file'), 'utf8')).toBe('after')
    expect((await lstat(join(folder, 'link'))).isSymbolicLink()).toBe(true)
  })

  test('creates the missing target of a symlink chain and keeps the links', async () => {
    const folder = await scratchDir()
    await mkdir(join(folder, 'real'))
    await symlink('second', join(folder, 'link'))
    await symlink('real/file', join(folder, 'second'))
    const staged = await stageFile(rule(join(folder, 'link')), 'new')
    await staged.replace()
    expect(await readFile(join(folder, 'real/file'), 'utf8')).toBe('new')
    expect([await readlink(join(folder, 'link')), await readlink(join(folder, 'second'))]).toEqual([
      'second',
      'real/file',
    ])
    await symlink('round', join(folder, 'round'))
    await expect(stageFile(rule(join(folder, 'round')), 'x')).rejects.toMatchObject({ code: 'MUSTER_RENDER_WRITE' })
  })

  test('puts the backup next to the symlink, not next to its target', async () => {
    const folder = await scratchDir()
    await mkdir(join(folder, 'real'))
    await writeFile(join(folder, 'real/file'), 'before')
    await symlink('real/file', join(folder, 'link'))
    const staged = await stageFile({ ...rule(join(folder, 'link')), backup: true }, 'after')
    await staged.replace()
    expect(await readFile(join(folder, 'link.bak'), 'utf8')).toBe('before')
    expect((await lstat(join(folder, 'link.bak'))).isFile()).toBe(true)
    expect([await readFile(join(folder, 'link'), 'utf8'), await readdir(join(folder, 'real'))]).toEqual([
      'after',
      ['file'],
    ])
  })

  test('counts as unchanged only if both content and mode are equal', async () => {
    const dest = join(await scratchDir(), 'file')
    await writeFile(dest, 'x')
    await chmod(dest, 0o600)
    const sameAs = async (text: string, mode: number | undefined): Promise<boolean> => {
      const staged = await stageFile({ ...rule(dest), mode }, text)
      await staged.discard()
      return staged.isUnchanged
    }
    expect([await sameAs('x', undefined), await sameAs('x', 0o640), await sameAs('y', undefined)]).toEqual([
      true,
      false,
      false,
    ])
  })

  test('overwrites a bind-mounted destination even if its mode is read-only', async () => {
    const dest = join(await scratchDir(), 'file')
    await writeFile(dest, 'before')
    mounted.add(dest)
    for (const text of ['first', 'second']) {
      const staged = await stageFile({ ...rule(dest), mode: 0o440 }, text)
      await staged.replace()
      expect([await readFile(dest, 'utf8'), (await stat(dest)).mode & 0o777]).toEqual([text, 0o440])
      await staged.discard()
    }
  })

  test('fails with MUSTER_RENDER_WRITE if it cannot be written, and leaves no temporary file', async () => {
    const folder = await scratchDir()
    await expect(stageFile(rule(join(folder, 'none/file')), 'x')).rejects.toMatchObject({ code: 'MUSTER_RENDER_WRITE' })
    await mkdir(join(folder, 'dir'))
    await expect(stageFile(rule(join(folder, 'dir')), 'x')).rejects.toMatchObject({ code: 'MUSTER_RENDER_WRITE' })
    expect(await readdir(folder)).toEqual(['dir'])
  })
})

test.each(['renamed', 'overwritten'])(
  'a file that is %s but cannot be synced to disk logs a warning and still triggers the reload',
  async (how) => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await rig.template('web', '{{getv "/s/a"}}', `keys = ["/s"]\nreload_cmd = "echo x >>${rig.path('reloads')}"`)
    await writeFile(rig.path('web'), 'a longer text')
    if (how === 'overwritten') mounted.add(rig.path('web'))
    broken.add(how === 'overwritten' ? rig.path('web') : rig.folder)
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
    expect([await rig.read('web'), await rig.read('reloads')]).toEqual(['1', 'x\n'])
    expect(rig.log.lines).toContain('warn the file is in place, but may be lost in a power failure: EIO: i/o error')
  },
)

test.skipIf(!hasNamespaces)(
  'a bind-mounted file gets its mode and is rewritten only on change (skipped without unshare -rnm)',
  async () => {
    const folder = await scratchDir()
    for (const name of ['file', 'mounted']) await writeFile(join(folder, name), 'before')
    await chmod(join(folder, 'file'), 0o644)
    const script = `
      import { stageFile } from ${JSON.stringify(`${ROOT}/src/agents/render/stage.ts`)}
      import { statSync } from 'node:fs'
      const dest = '${join(folder, 'mounted')}'
      const rule = { dest, mode: 0o640, uid: undefined, gid: undefined, backup: false }
      for (const text of ['after', 'after', 'x']) {
        const staged = await stageFile(rule, text)
        if (!staged.isUnchanged) await staged.replace()
        await staged.discard()
        console.log(text, staged.isUnchanged, (statSync(dest).mode & 0o7777).toString(8))
      }`
    await writeFile(join(folder, 'script.ts'), script)
    const command = `mount --bind "${folder}/file" "${folder}/mounted" && exec ${quoted(NODE)} "${folder}/script.ts"`
    const child = startChild('unshare', ['-rnm', 'sh', '-c', command])
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
    expect(child.stdout).toBe('after false 640\nafter true 640\nx false 640\n')
    expect(await readFile(join(folder, 'file'), 'utf8')).toBe('x')
    expect((await stat(join(folder, 'file'))).mode & 0o777).toBe(0o640)
    await eventually('nothing beside it', async () => (await readdir(folder)).length === 3)
  },
)

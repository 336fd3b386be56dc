/** Tests behaviour of real files that the storage relies on and that the simulator imitates. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../support/child.ts'
import { MemoryFiles } from '../support/memory-files.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

test('after a partial append fails, the next append to a real file starts at the same offset', async () => {
  const folder = await scratchDir()
  const program = `
    const { systemFiles } = await import(${JSON.stringify(join(ROOT, 'src/disk/system-files.ts'))})
    const file = await systemFiles(${JSON.stringify(folder)}, '.').openToAppend('events', 0)
    await file.append(Buffer.from('first '))
    await file.append(Buffer.alloc(4096, '-')).catch(() => console.log('refused'))
    await file.append(Buffer.from('second'))
    await file.close()`
  const child = startChild('sh', ['-c', 'ulimit -f 1; exec "$0" --input-type=module -e "$1"', NODE, program])
  await child.exited
  expect(child.stdout, child.stderr).toBe('refused\n')
  expect(await readFile(join(folder, 'events'), 'latin1')).toMatch(/^first second-+$/)
})

test('after an append fails, the next append to a simulated file starts at the same offset', async () => {
  const disk = new MemoryFiles()
  let appends = 0
  const sync = async (land) => (++appends === 2 ? Promise.reject(new Error('refused')) : land())
  const file = await disk.port({ sync }).openToAppend('events', 0)
  await file.append(Buffer.from('first '))
  await expect(file.append(Buffer.alloc(4096, '-'))).rejects.toThrow('refused')
  await file.append(Buffer.from('second'))
  expect(String(disk.files.get('events'))).toMatch(/^first second-*$/)
})

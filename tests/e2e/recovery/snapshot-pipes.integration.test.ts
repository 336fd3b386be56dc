/** Tests that snapshots can be written to and read from pipes. */
import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { curl } from '../../support/curl.ts'
import { shellFor } from '../../support/muster-shell.ts'
import { ended, put, startMember } from '../../support/transfer-command.ts'

test('snapshot save writes only the snapshot to stdout, a named pipe or a file descriptor, and keeps the pipe', async () => {
  const { url } = await startMember()
  await put(url, '/k', 'value=precious')
  const { folder, shell } = await shellFor(url)
  const piped = await ended(shell('muster snapshot save - | muster snapshot show - /k'))
  expect(piped).toEqual({ code: 0, stdout: 'precious\n', stderr: expect.stringMatching(/^-: 1 keys at index/) })
  expect(await curl(`${url}/v2/keys/_muster_snapshot`)).toContain('takenAt')

  const others = await ended(
    shell(`mkfifo pipe
      muster snapshot save pipe >/dev/null & muster snapshot show pipe /k; wait $!; test -p pipe
      muster snapshot save /dev/fd/1 --json >one.snap; muster snapshot show - /k <one.snap
      muster snapshot save /dev/fd/3 3>three.snap >/dev/null
      cat three.snap | muster snapshot restore - --data-dir data`),
  )
  expect(others).toMatchObject({ code: 0, stdout: expect.stringMatching(/^precious\nprecious\ndata: restored 1 keys/) })
  expect((await readdir(folder)).sort()).toEqual(['data', 'one.snap', 'pipe', 'three.snap'])
})

test('piped snapshot commands report a failed write, incompatible flags and invalid input', async () => {
  const { url } = await startMember()
  const { folder, shell } = await shellFor(url)
  for (const [commands, code, why] of [
    ['muster snapshot save - >/dev/full', 1, 'ENOSPC'],
    ['muster snapshot save - --keep 2', 2, '--every and --keep need a folder'],
    ['yes | muster snapshot status -', 1, 'standard input is no whole snapshot'],
  ] as const) {
    expect(await ended(shell(commands))).toMatchObject({ code, stderr: expect.stringContaining(why) })
  }
  expect(await readdir(folder)).toEqual([])
  expect(await curl(`${url}/v2/keys/_muster_snapshot`)).toContain('Key not found')
})

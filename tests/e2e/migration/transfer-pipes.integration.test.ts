/** Tests that `muster import` and `muster export` accept pipes wherever they accept files. */
import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { curl } from '../../support/curl.ts'
import { shellFor } from '../../support/muster-shell.ts'
import { ended, put, startMember } from '../../support/transfer-command.ts'

test('import and export read from stdin and named pipes, and export does not replace a named pipe with a file', async () => {
  const { url } = await startMember()
  await put(url, '/k', 'value=precious')
  const { folder, shell } = await shellFor(url)
  const { code, stderr } = await ended(
    shell(`muster snapshot save x.snap; mkfifo pipe
      muster import - --prefix /k --to-prefix /a <x.snap
      muster import <(cat x.snap) --prefix /k --to-prefix /b
      cat x.snap | muster export --from-snapshot - -o - | muster import - --prefix /k --to-prefix /c
      muster export -o pipe & muster import pipe --prefix /k --to-prefix /d; wait $!; test -p pipe`),
  )
  expect(code, stderr).toBe(0)
  for (const key of 'abcd') expect(await curl(`${url}/v2/keys/${key}`)).toContain('"value":"precious"')
  expect((await readdir(folder)).sort()).toEqual(['pipe', 'x.snap'])
})

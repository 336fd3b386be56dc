/** Tests rollback when a new file turns out to be bad only after it is installed, in its check or its reload. */
import { execFileSync } from 'node:child_process'
import { readdir, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { checkCommandOf } from '../../../src/agents/render/check-command.ts'
import { eventually } from '../../support/eventually.ts'
import { type RenderRig, startRenderRig } from '../../support/render-rig.ts'

const VALUE = '{{getv "/s/a"}}'

/** A file that holds `good`, and an agent that follows it. */
async function rigWith(toml: (rig: RenderRig) => string): Promise<RenderRig> {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', 'good')
  await rig.template('web', VALUE, `keys = ["/s"]\n${toml(rig)}`)
  rig.follow()
  await eventually('the file', async () => (await rig.read('web')) === 'good')
  await eventually('its end', () => rig.agent.jobs[0]?.state.lastSuccessMs !== undefined)
  return rig
}

function failures({ agent }: RenderRig): number {
  return agent.jobs[0]?.state.failures ?? 0
}

/** Nothing was left beside the files. */
async function strangersIn({ folder }: RenderRig): Promise<readonly string[]> {
  return (await readdir(folder)).filter((name) => name.startsWith('.'))
}

describe('a check_cmd that reads the installed files, like `nginx -t`', () => {
  test('sees the new file; a rejected file is rolled back, and an accepted one is kept', async () => {
    const rig = await rigWith((made) => {
      return `check_cmd = "! grep bad ${made.path('web')}"\nreload_cmd = "cat ${made.path('web')} >>${made.path('seen')}"`
    })
    await rig.client.set('/s/a', 'bad')
    await eventually('a second failure', () => failures(rig) >= 2)
    await eventually('the old one', async () => (await rig.read('web')) === 'good')
    expect(rig.log.lines).toContain('error the last good file is back in place: check_cmd ended with status 1: bad')
    expect(await rig.read('seen')).toBe('good')
    await rig.client.set('/s/a', 'better')
    await eventually('the new one', async () => (await rig.read('seen')) === 'goodbetter')
    await eventually('no error', () => rig.agent.jobs[0]?.state.error === undefined)
    expect([await rig.read('web'), await strangersIn(rig)]).toEqual(['better', []])
  })

  test('removes a rejected file if there was no previous one', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', 'bad')
    await rig.template('web', VALUE, `keys = ["/s"]\ncheck_cmd = "! grep bad ${rig.path('web')}"`)
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
    expect([await rig.read('web'), await strangersIn(rig)]).toEqual([undefined, []])
    expect(rig.log.lines).toEqual(['error there is no file yet: check_cmd ended with status 1: bad'])
  })
})

describe('a file path substituted into check_cmd', () => {
  const PATH = `my  app/$(echo ran)\`echo ran\`;'"\\*\n$&.conf`

  test.for([
    ['{{.src}}', PATH],
    ['"{{.src}}"', PATH],
    ["'{{.dest}}'", PATH],
    ['--config={{.src}}.x', `--config=${PATH}.x`],
    ['"--config={{.src}}x"', `--config=${PATH}x`],
    ['{{printf "%q" .src}}', PATH],
    ['"$(printf %s {{.src}})"', PATH],
    ['"`printf %s \'{{.src}}\'`"', PATH],
    [`\\'"'"'"'{{.src}}`, `''"${PATH}`],
    ["a # it's\nprintf '[%s]' {{.src}}", `a][${PATH}`],
  ])('is passed as one literal shell word in %s', ([words, expected]) => {
    const { line, variables } = checkCommandOf(`printf '[%s]' ${words}`, { src: PATH, dest: PATH })
    expect(execFileSync('/bin/sh', ['-c', line], { env: variables, encoding: 'utf8' })).toBe(`[${expected}]`)
  })

  test('is rejected inside a script for a nested shell, unless it is safe there', () => {
    const inScript = (src: string) => checkCommandOf(`sh -c "test -s '{{.src}}'"`, { src, dest: src })
    expect(() => inScript(PATH)).toThrow('pass it as an argument')
    expect(() => checkCommandOf('sh -c "cd $(dirname {{.src}})"', { src: PATH, dest: PATH })).toThrow('quoted script')
    expect([inScript('/etc/a.conf').line, inScript('my app').variables.muster_check_src]).toEqual([
      `sh -c "test -s '/etc/a.conf'"`,
      'my app',
    ])
  })

  test('refers to the new file, even if its name contains shell syntax', async () => {
    const rig = await startRenderRig()
    await rig.template('a $(b)', 'good', 'check_cmd = "grep good {{.src}}"')
    expect([await rig.agent.renderOnce(rig.over.signal), await rig.read('a $(b)')]).toEqual([true, 'good'])
  })
})

describe('a reload_cmd that fails', () => {
  test('restores the last good file and runs again, because the failure may have stopped the program', async () => {
    const rig = await rigWith((made) => {
      return `reload_cmd = "cat ${made.path('web')} >>${made.path('seen')}; ! grep bad ${made.path('web')}"`
    })
    await rig.client.set('/s/a', 'bad')
    await eventually('a failure', () => failures(rig) >= 1)
    expect(rig.log.lines).toContain('error the last good file is back in place: reload_cmd ended with status 1: bad')
    expect(await rig.read('seen')).toMatch(/^goodbadgood/)
    expect(rig.agent.jobs[0]?.state.isReloadPending).toBe(false)
    await rig.client.set('/s/a', 'good')
    await eventually('no error', () => rig.agent.jobs[0]?.state.error === undefined)
    expect([await rig.read('web'), await strangersIn(rig)]).toEqual(['good', []])
  })

  test('is logged and stays pending if it also fails for the restored file', async () => {
    const rig = await rigWith((made) => `reload_cmd = "test ! -e ${made.path('down')}"`)
    await writeFile(rig.path('down'), '')
    await rig.client.set('/s/a', 'new')
    await eventually('a failure', () => failures(rig) >= 1)
    const standing = 'the last good file is back in place, but its readers may not have noticed'
    expect(rig.log.lines).toContain(`error ${standing}: reload_cmd ended with status 1`)
    expect(rig.agent.jobs[0]?.state.isReloadPending).toBe(true)
  })
})

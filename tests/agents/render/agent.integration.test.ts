/**
 * Tests that rendered files follow the store promptly, that bursts of changes are coalesced, and that the last good file survives every
 * failure.
 */
import { chmod, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { renderPages } from '../../../src/agents/render/status-pages.ts'
import { HISTORY_LIMITS_DEFAULT } from '../../../src/store/options.ts'
import { eventually } from '../../support/eventually.ts'
import { type RenderRig, type RenderRigOptions, startRenderRig } from '../../support/render-rig.ts'

const LIST = '{{range gets "/s/*"}}{{.Value}};{{end}}'

/** Waits until the file holds this. */
function until(rig: RenderRig, name: string, text: string): Promise<boolean> {
  return eventually(`${name} to hold ${text}`, async () => (await rig.read(name)) === text)
}

/** An agent that follows a list of one element, which the file holds by now. */
async function followList(options?: RenderRigOptions, toml = ''): Promise<RenderRig> {
  const rig = await startRenderRig(options)
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, `keys = ["/s"]\n${toml}`)
  rig.follow()
  await until(rig, 'web', '1;')
  return rig
}

function stateOf({ agent }: RenderRig, at = 0) {
  const job = agent.jobs[at]
  if (job === undefined) throw new Error('there is no such template')
  return job.state
}

test('renders the current keys, follows changes, and advances the last index', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, 'keys = ["/s"]')
  rig.follow()
  await until(rig, 'web', '1;')
  const { index } = await rig.client.set('/s/b', '2')
  await until(rig, 'web', '1;2;')
  await eventually('the index', () => stateOf(rig).lastIndex === index)
  const removed = await rig.client.delete('/s/a')
  await until(rig, 'web', '2;')
  await eventually('the index', () => stateOf(rig).lastIndex === removed.index)
  expect(stateOf(rig)).toMatchObject({ error: undefined, failures: 0, replaced: 3 })
})

test('templates see keys from several paths, relative to the prefix', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/prod/app/name', 'shop')
  await rig.client.set('/prod/db/url', 'db:5432')
  await rig.template('app', '{{getv "/app/name"}} {{getv "/db/url"}}', 'prefix = "prod"\nkeys = ["/app", "db/url"]')
  rig.follow()
  await until(rig, 'app', 'shop db:5432')
})

test('a template without keys is rendered at startup and when the config directory is reread', async () => {
  const rig = await startRenderRig()
  await rig.template('web', 'one', '')
  rig.follow()
  await until(rig, 'web', 'one')
  await writeFile(rig.path('templates/web.tmpl'), 'two')
  await rig.agent.reloadDirectory('follow', rig.over.signal)
  await until(rig, 'web', 'two')
  expect(rig.agent.jobs.map(({ resource }) => rig.agent.seenIndex(resource))).toEqual([0])
})

test('an up-to-date file is neither replaced nor reloaded', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, `keys = ["/s"]\nreload_cmd = "echo x >>${rig.path('reloads')}"`)
  await writeFile(rig.path('web'), '1;')
  rig.follow()
  await eventually('the first attempt', () => stateOf(rig).lastSuccessMs !== undefined)
  expect(await rig.read('reloads')).toBeUndefined()
  await rig.client.set('/s/_hidden', '1')
  await rig.client.set('/s/a', '2')
  await until(rig, 'web', '2;')
  await eventually('the reload', async () => (await rig.read('reloads')) === 'x\n')
})

test('a thousand changes in one second cause only a few reloads and end with the latest value', async () => {
  const rig = await startRenderRig()
  await rig.template('web', '{{getv "/s/n"}}', `keys = ["/s"]\nreload_cmd = "echo x >>${rig.path('reloads')}"`)
  await rig.client.set('/s/n', 'first')
  rig.follow()
  await until(rig, 'web', 'first')
  const beganMs = performance.now()
  for (let n = 0; n < 1_000; n += 1) {
    rig.http.member.apply({ kind: 'set', path: '/s/n', value: String(n), dir: false, ttl: undefined, refresh: false })
    if (n % 10 === 9) await until10(beganMs + n)
  }
  await until(rig, 'web', '999')
  await eventually('the last reload', () => !stateOf(rig).isReloadPending)
  expect(stateOf(rig).reloads).toBeLessThanOrEqual(6)
})

/** Resolves at a moment of `performance.now()`: the changes are spread over their second. */
function until10(atMs: number): Promise<boolean> {
  return eventually('its moment', () => performance.now() >= atMs)
}

describe('the last good file', () => {
  test('is kept on a template syntax error, which names the file and line, until the template is fixed', async () => {
    const rig = await followList()
    await writeFile(rig.path('templates/web.tmpl'), 'x\n{{range gets "/s/*"}}')
    await rig.client.set('/s/b', '2')
    await eventually('the error', () => stateOf(rig).error?.code === 'MUSTER_TEMPLATE_SYNTAX')
    expect(stateOf(rig).error?.message).toBe('template: web.tmpl:2: unexpected EOF')
    expect(rig.log.lines).toContain('error the last good file stays: template: web.tmpl:2: unexpected EOF')
    expect(await rig.read('web')).toBe('1;')
    await writeFile(rig.path('templates/web.tmpl'), `mended ${LIST}`)
    await until(rig, 'web', 'mended 1;2;')
    await eventually('the word of it', () => rig.log.lines.includes('info working again'))
  })

  test('is kept when the template is not UTF-8 or is empty', async () => {
    const rig = await followList()
    await writeFile(rig.path('templates/web.tmpl'), Buffer.from('# gr\xfcn', 'latin1'))
    await rig.client.set('/s/b', '2')
    await eventually('the error', () => stateOf(rig).error !== undefined)
    expect(stateOf(rig).error?.message).toMatch(/templates\/web\.tmpl line 1 is not UTF-8; save it as UTF-8$/)
    await writeFile(rig.path('templates/web.tmpl'), '')
    await eventually('another error', () => stateOf(rig).error?.message.endsWith('web.tmpl is empty'))
    expect(await rig.read('web')).toBe('1;')
    await writeFile(rig.path('templates/web.tmpl'), Buffer.from(`\ufeff${LIST}`, 'utf16le'))
    await until(rig, 'web', '1;2;')
  })

  test('is kept when a key is missing, and the last index does not advance', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await rig.template('web', '{{getv "/s/a"}}', 'keys = ["/s"]')
    rig.follow()
    await until(rig, 'web', '1')
    const before = await eventually('the index', () => stateOf(rig).lastIndex || undefined)
    await rig.client.delete('/s/a')
    await eventually('the error', () => stateOf(rig).error !== undefined)
    expect(stateOf(rig)).toMatchObject({ lastIndex: before, error: { code: 'MUSTER_TEMPLATE_FAILED' } })
    expect(stateOf(rig).error?.message).toContain('error calling getv: key does not exist: /s/a')
    await rig.client.delete('/s', { recursive: true })
    await eventually('another error', () => stateOf(rig).error?.code === 'MUSTER_RENDER_KEY_MISSING')
    expect(await rig.read('web')).toBe('1')
  })

  test('is not kept for a missing key if error_on_missing_key is false', async () => {
    const rig = await startRenderRig()
    await rig.template('web', '[{{getv "/s/a"}}]', 'keys = ["/s"]\nerror_on_missing_key = false')
    rig.follow()
    await until(rig, 'web', '[]')
  })

  test("is kept when check_cmd rejects the new file, and the error includes the command's output", async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', 'good')
    await rig.template(
      'web',
      LIST,
      `keys = ["/s"]\ncheck_cmd = "! grep bad {{.src}}"\nreload_cmd = "echo x >>${rig.path('reloads')}"`,
    )
    rig.follow()
    await until(rig, 'web', 'good;')
    await rig.client.set('/s/a', 'bad')
    await eventually('the error', () => stateOf(rig).error !== undefined)
    expect(stateOf(rig).error).toEqual({ code: 'MUSTER_RENDER_CHECK', message: 'check_cmd ended with status 1: bad;' })
    const { lastError } = JSON.parse(renderPages(rig.agent, rig.store).status()).templates[0]
    expect(lastError.message).toBe('check_cmd failed: see the log')
    expect([await rig.read('web'), await rig.read('reloads')]).toEqual(['good;', 'x\n'])
    await rig.client.set('/s/a', 'better')
    await until(rig, 'web', 'better;')
    await eventually('no error', () => stateOf(rig).error === undefined)
  })

  test("is not replaced when check_cmd times out, and the command's children are killed", async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    const check = `sleep 600 & echo $! >${rig.path('pid')}; wait; : {{.src}}`
    await rig.template('web', LIST, `keys = ["/s"]\ncheck_cmd = "${check}"\ncommand_timeout = "300ms"`)
    rig.follow()
    await eventually('the error', () => stateOf(rig).error !== undefined)
    expect(stateOf(rig).error?.message).toMatch(/^check_cmd took longer than 0.3 s/)
    const pid = Number(await rig.read('pid'))
    await eventually('the end of its child', () => !isAlive(pid))
    expect(await rig.read('web')).toBeUndefined()
  })

  test('is kept with a warning while the store is unreachable, and is updated when the store is back', async () => {
    const rig = await followList()
    rig.takeStoreAway()
    await eventually('the word of it', () => rig.store.state.reachable === false)
    await expect.poll(() => rig.log.lines).toContain('warn the store does not answer: everything stays as it is')
    await rig.client.set('/s/b', '2')
    expect(await rig.read('web')).toBe('1;')
    rig.bringStoreBack()
    await until(rig, 'web', '1;2;')
    expect(rig.store.state.reachable).toBe(true)
    expect(rig.log.lines).toContain('info the store answers again')
  })

  test("is kept while the cluster has no leader, because a member's data may be older than the file", async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', 'older')
    await rig.template('web', LIST, 'keys = ["/s"]')
    await writeFile(rig.path('web'), 'newer;')
    rig.http.member.refusal = 'MUSTER_NO_LEADER'
    rig.follow()
    await eventually('the word of it', () => rig.store.state.reachable === false)
    expect(await rig.read('web')).toBe('newer;')
    const newest = { kind: 'set', path: '/s/a', value: 'newest', dir: false, ttl: undefined, refresh: false } as const
    rig.http.member.apply(newest)
    rig.http.member.refusal = undefined
    await until(rig, 'web', 'newest;')
    await eventually('its end', () => stateOf(rig).lastSuccessMs !== undefined)
    expect(stateOf(rig).replaced).toBe(1)
  })

  test('is updated by rereading all keys when the event history was lost (error 401)', async () => {
    const rig = await followList({
      storeOptions: { history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: 10, memoryEventsMax: 10 } },
    })
    rig.takeStoreAway()
    await eventually('the word of it', () => rig.store.state.reachable === false)
    await rig.client.delete('/s/a')
    await rig.client.set('/s/z', 'last')
    for (let n = 0; n < 50; n += 1) await rig.client.set('/other', String(n))
    expect(await rig.read('web')).toBe('1;')
    rig.bringStoreBack()
    await until(rig, 'web', 'last;')
    const lost = 'warn the watch could not resume, as after a restore or a burst of changes: all keys were read again'
    expect(rig.log.lines.filter((line) => line === lost)).toEqual([lost])
    expect(rig.agent.resyncs).toBe(1)
  })
})

test('a repeated check failure is logged once, although the staged file has a new name each time', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, 'keys = ["/s"]\ncheck_cmd = "echo wrong in {{.src}}; false"')
  rig.follow()
  await eventually('a second failure', () => stateOf(rig).failures >= 2)
  const message = `check_cmd ended with status 1: wrong in ${rig.path('web')}`
  expect(rig.log.lines).toEqual([`error there is no file yet: ${message}`])
})

describe('a reload', () => {
  test('is retried after a failure until it succeeds, although the file is already up to date', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await rig.template('web', LIST, `keys = ["/s"]\nreload_cmd = "test -e ${rig.path('ready')}"`)
    rig.follow()
    await until(rig, 'web', '1;')
    await eventually('the error', () => stateOf(rig).error?.code === 'MUSTER_RENDER_RELOAD')
    expect(stateOf(rig)).toMatchObject({ isReloadPending: true, reloads: 0, replaced: 1, lastIndex: 0 })
    await writeFile(rig.path('ready'), '')
    await eventually('its end', () => stateOf(rig).error === undefined)
    expect(stateOf(rig)).toMatchObject({ isReloadPending: false, replaced: 1, reloads: 1 })
  })

  test('is not counted when there is no child process to signal', async () => {
    const rig = await startRenderRig({ reloadPorts: { notifyChild: async () => false } })
    await rig.client.set('/s/a', '1')
    await rig.template('web', LIST, 'keys = ["/s"]')
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
    expect(stateOf(rig)).toMatchObject({ replaced: 1, reloads: 0, isReloadPending: false })
  })

  test("sends the resource's reload_signal to the child process", async () => {
    const told: (string | undefined)[] = []
    const reloadPorts = { notifyChild: async (signal?: string) => told.push(signal) > 0 }
    await followList({ reloadPorts }, 'reload_signal = "usr1"')
    await eventually('the signal', () => told.length > 0)
    expect(told).toEqual(['SIGUSR1'])
  })
})

describe('the destination file', () => {
  test('keeps its mode and gets a backup, and no temporary file is left behind', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await rig.template('web', LIST, 'keys = ["/s"]\nbackup = true')
    await writeFile(rig.path('web'), 'before')
    await chmod(rig.path('web'), 0o640)
    rig.follow()
    await until(rig, 'web', '1;')
    expect((await stat(rig.path('web'))).mode & 0o777).toBe(0o640)
    expect(await rig.read('web.bak')).toBe('before')
    await eventually('the end', () => !stateOf(rig).isReloadPending)
    expect((await readdir(rig.folder)).toSorted()).toEqual(['conf.d', 'templates', 'web', 'web.bak'])
  })

  test('is not written with noop', async () => {
    const rig = await startRenderRig({ settings: { noop: true } })
    await rig.client.set('/s/a', '1')
    await rig.template('web', LIST, `keys = ["/s"]\nreload_cmd = "echo x >${rig.path('reloads')}"`)
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
    expect((await readdir(rig.folder)).toSorted()).toEqual(['conf.d', 'templates'])
    expect(rig.log.lines).toContain('info would be replaced (noop)')
  })

  test('is neither checked nor reloaded with sync-only', async () => {
    const rig = await startRenderRig({ settings: { syncOnly: true } })
    await rig.client.set('/s/a', '1')
    await rig.template('web', LIST, `keys = ["/s"]\ncheck_cmd = "false"\nreload_cmd = "echo x >${rig.path('reloads')}"`)
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
    expect([await rig.read('web'), await rig.read('reloads')]).toEqual(['1;', undefined])
  })
})

describe('the config directory', () => {
  test('on a reread, adds new resources, drops removed ones, and keeps the old settings of broken ones', async () => {
    const rig = await followList()
    await rig.client.set('/t/b', '2')
    await rig.template('two', '{{getv "/t/b"}}', 'keys = ["/t"]')
    await rm(rig.path('conf.d/web.toml'))
    await rig.agent.reloadDirectory('follow', rig.over.signal)
    await until(rig, 'two', '2')
    expect(rig.agent.jobs.map(({ resource }) => resource.name)).toEqual(['two.toml'])
    await writeFile(rig.path('conf.d/bad.toml'), '[template]\nsrc = 1')
    await writeFile(rig.path('conf.d/two.toml'), '[template')
    await rig.template('three', '{{getv "/t/b"}}', 'keys = ["/t"]')
    await rig.agent.reloadDirectory('follow', rig.over.signal)
    expect(rig.log.lines).toContain('error bad.toml: src is not a string; its file is not written')
    expect(rig.log.lines).toContainEqual(
      expect.stringMatching(/^error .*two\.toml, line 1: .*; its earlier settings stay$/),
    )
    await rig.client.set('/t/b', '3')
    await until(rig, 'two', '3')
    await until(rig, 'three', '3')
    expect(rig.agent.broken.map(({ name }) => name)).toEqual(['bad.toml', 'two.toml'])
    await rig.client.set('/s/a', 'ignored')
    expect(await rig.read('web')).toBe('1;')
  })
})

test('warns and keeps running when there is no template resource, or none with keys', async () => {
  const rig = await startRenderRig()
  rig.follow()
  const empty = 'warn there is no template resource (conf.d/*.toml): nothing to do'
  await eventually('the word of it', () => rig.log.lines.includes(empty))
  await rig.template('web', 'one', '')
  await rig.agent.reloadDirectory('follow', rig.over.signal)
  await until(rig, 'web', 'one')
  expect(rig.log.lines).toContain('warn no template resource has keys: the files are written once and not updated')
})

test('a config directory whose only resource is invalid is not reported as empty', async () => {
  const rig = await startRenderRig()
  await writeFile(rig.path('conf.d/bad.toml'), '[template]\nsrc = 1')
  rig.follow()
  await eventually('the error', () => rig.log.lines.some((line) => line.startsWith('error bad.toml')))
  expect(rig.log.lines.filter((line) => line.includes('no template resource'))).toEqual([])
})

test('interval mode: renders immediately after the config directory is reread', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, 'keys = ["/s"]')
  const looking = rig.agent.poll(3_600_000, rig.over.signal)
  await until(rig, 'web', '1;')
  await rig.template('two', LIST, 'keys = ["/s"]')
  await rig.agent.reloadDirectory('every', rig.over.signal)
  await until(rig, 'two', '1;')
  rig.over.abort()
  await looking
})

test('interval mode: retries a failure without waiting for the next interval', async () => {
  const rig = await startRenderRig()
  await rig.client.set('/s/a', '1')
  await rig.template('web', LIST, `keys = ["/s"]\nreload_cmd = "test -e ${rig.path('ready')}"`)
  const looking = rig.agent.poll(3_600_000, rig.over.signal)
  await eventually('two failures', () => stateOf(rig).failures >= 2)
  await writeFile(rig.path('ready'), '')
  await eventually('the reload', () => stateOf(rig).reloads === 1)
  rig.over.abort()
  await looking
})

describe('agent.once()', () => {
  test('returns false when a file cannot be rendered, but still renders the others', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await rig.template('bad', '{{getv "/s/none"}}', 'keys = ["/s"]')
    await rig.template('good', LIST, 'keys = ["/s"]')
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
    expect([await rig.read('bad'), await rig.read('good')]).toEqual([undefined, '1;'])
  })

  test('returns false when there is no template resource', async () => {
    const rig = await startRenderRig()
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
  })

  test('returns false when a resource is invalid, but renders the others, even with an unknown owner', async () => {
    const rig = await startRenderRig()
    await rig.client.set('/s/a', '1')
    await writeFile(rig.path('conf.d/bad.toml'), '[template]\nsrc = "web.tmpl"')
    await rig.template('web', LIST, 'keys = ["/s"]\nowner = "nginx-of-elsewhere"')
    expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
    expect(await rig.read('web')).toBe('1;')
    expect(rig.log.lines).toEqual([
      'warn owner "nginx-of-elsewhere" does not exist on this machine: the file keeps its owner',
      'error bad.toml: dest is missing; its file is not written',
      'info replaced',
    ])
  })
})

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

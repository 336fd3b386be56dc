/** Tests `muster render` and `muster env` as processes against a real member. */
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { type Child, NODE } from '../../support/child.ts'
import { MUSTER } from '../../support/commands.ts'
import { confd } from '../../support/confdir.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { MemberProcess, planMembers } from '../../support/member-process.ts'
import { makeScratchDir, scratchDir, startChild } from '../../support/scratch.ts'

let folder: string
let member: MemberProcess
let client: MusterClient
let place = 0

beforeAll(async () => {
  folder = await makeScratchDir()
  const [spec] = await planMembers(['m1'], folder, ['--event-history', '20'])
  if (spec === undefined) throw new Error('no member was planned')
  member = new MemberProcess(spec)
  await member.start()
  client = new MusterClient({ endpoints: [member.url] })
})

afterAll(async () => {
  await client.close()
  await member.kill()
  await rm(folder, { recursive: true, force: true })
})

/** A part of the tree for one test. */
function freshPrefix(): string {
  place += 1
  return `/t${place}`
}

function muster(words: readonly string[], env: NodeJS.ProcessEnv = {}): Child {
  return startChild(NODE, [MUSTER, ...words], { env: { ETCDCTL_ENDPOINTS: member.url, ...env } })
}

/** A program that shows what it has at once, and takes a while until it knows what to do at HUP. */
function slowStarter(show: string): string {
  return `echo has $(${show}); sleep 0.3; trap 'echo told $(${show})' HUP; while :; do sleep 0.05; done`
}

function until(file: string, text: string, msMax?: number): Promise<boolean> {
  return eventually(`${file} to hold ${text}`, async () => (await readFile(file, 'utf8')) === text, msMax)
}

describe('muster render', () => {
  test("accepts confd's flags, renders once with -onetime, and exits with 1 if a template fails", async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/name`, 'shop')
    const folder = await confd(prefix, 'name = {{getv "/name"}}\n', 'mode = "0600"')
    const words = [
      'render',
      '-onetime',
      '-backend',
      'etcd',
      '-confdir',
      folder,
      '-node',
      member.url,
      '-log-level=debug',
    ]
    const child = muster(words, { ETCDCTL_ENDPOINTS: '' })
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
    expect(await readFile(join(folder, 'out'), 'utf8')).toBe('name = shop\n')
    await client.delete(`${prefix}/name`)
    const second = muster(words)
    expect((await second.exited).code).toBe(1)
    expect(second.stderr).toMatch(
      /the last good file stays: template: a\.tmpl:1:9: at <getv "\/name">: .*key does not exist/,
    )
    expect(await readFile(join(folder, 'out'), 'utf8')).toBe('name = shop\n')
  })

  test('creates a new file with mode 0600 when the keys are read with credentials', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/password`, 'secret')
    const folder = await confd(prefix, '{{getv "/password"}}')
    const child = muster(['render', '--onetime', '--confdir', folder, '--username', 'web:secret'])
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
    expect((await stat(join(folder, 'out'))).mode & 0o777).toBe(0o600)
  })

  test('reports a bad config directory, bad arguments or an unreachable store, and exits with 1 or 2', async () => {
    const folder = await scratchDir()
    const broken = muster(['render', '-onetime', '-confdir', folder])
    expect((await broken.exited).code).toBe(1)
    expect(broken.stderr).toMatch(/^muster: cannot read .*conf\.d: ENOENT.*\(MUSTER_RENDER_CONFIG\)\n$/)
    const consul = muster(['render', '-backend', 'consul'])
    expect([(await consul.exited).code, consul.stderr]).toEqual([
      1,
      expect.stringContaining('the backend consul is not supported'),
    ])
    const unsettled = muster(['render', '-onetime', '-config-file', join(folder, 'none.toml')])
    expect([(await unsettled.exited).code, unsettled.stderr]).toEqual([1, expect.stringContaining('does not exist')])
    const wrong = muster(['render', '-interval', 'soon'])
    expect((await wrong.exited).code).toBe(2)
    const dead = await confd('/x', '{{getv "/a"}}')
    const child = muster(['render', '-onetime', '-confdir', dead, '-node', `http://127.0.0.1:${await freePort()}`])
    expect((await child.exited).code).toBe(1)
    expect(child.stderr).toMatch(/there is no file yet: .*127\.0\.0\.1/)
  })

  test("accepts confd's legacy flags and config file, and warns about settings that have no effect", async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/name`, 'shop')
    const folder = await confd(prefix, '{{getv "/name"}}')
    const settings = join(folder, 'settings.toml')
    await writeFile(settings, `nodes = ["${member.url}"]\nlog-level = "WARNING"\nprefix = "/other"\nverbose = true\n`)
    const words = ['render', '-onetime', '-confdir', folder, '-config-file', settings, '-prefix', prefix]
    const child = muster([...words, '-client-insecure', '-secret-keyring', '/none'], {
      ETCDCTL_ENDPOINTS: 'http://127.0.0.1:1',
    })
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
    expect(await readFile(join(folder, 'out'), 'utf8')).toBe('shop')
    expect(child.stderr).toContain('has settings without effect: verbose')
    expect(child.stderr).toContain(`--prefix ${prefix} is used, not prefix = "/other" in ${settings}`)
    expect(child.stderr).toContain('no effect: --secret-keyring')
    expect(child.stderr).toContain('server certificates are not checked')
    const quiet = muster([...words, '-quiet', '-verbose=false'])
    expect([(await quiet.exited).code, quiet.stderr]).toEqual([0, ''])
  })

  test('logs that there are no template resources, keeps running, and exits with 0 on SIGTERM', async () => {
    const folder = await scratchDir()
    await mkdir(join(folder, 'conf.d'))
    const child = muster(['render', '--confdir', folder])
    await child.untilOutput(/there is no template resource/)
    child.kill('SIGTERM')
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
  })

  test('serves its status, keeps the rendered file while the store is down, and resumes when it is back', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{range gets "/*"}}{{.Key}}={{.Value}} {{end}}')
    const port = await freePort()
    muster(['render', '--confdir', folder, '--status-addr', `:${port}`])
    const out = join(folder, 'out')
    await until(out, '/n=1 ')
    const ask = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text()
    const state = async () => JSON.parse(await ask('/status'))
    expect(
      await eventually('success', async () => (await state()).templates[0].lastSuccess !== null && (await state())),
    ).toMatchObject({
      store: { reachable: true, error: null, resyncs: 0 },
      templates: [{ name: 'a.toml', dest: out, pending: false, lastError: null, replaced: 1, failures: 0 }],
    })
    expect(await ask('/metrics')).toContain('muster_render_ok{template="a.toml"} 1\n')
    await expect(fetch(`http://[::1]:${port}/status`), 'it listens at 127.0.0.1 only').rejects.toThrow()
    await member.kill()
    await eventually('the word of it', async () => (await state()).store.reachable === false)
    expect((await fetch(`http://127.0.0.1:${port}/health`)).status).toBe(503)
    expect(await readFile(out, 'utf8')).toBe('/n=1 ')
    await member.start()
    await client.set(`${prefix}/m`, '2')
    for (let n = 0; n < 40; n += 1) await client.set('/elsewhere', String(n))
    await until(out, '/m=2 /n=1 ')
    // The file may be current before the watch has found its history gone, so the count may rise between the two requests.
    await eventually('the same count of resyncs in status and metrics', async () => {
      const { resyncs } = (await state()).store
      return (await ask('/metrics')).includes(`\nmuster_render_resyncs_total ${resyncs}\n`)
    })
    await eventually('health', async () => (await fetch(`http://127.0.0.1:${port}/health`)).status === 200)
  })

  test('starts the command after rendering, signals it on changes, and exits with its exit code', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{getv "/n"}}')
    const out = join(folder, 'out')
    const script = `trap 'echo told $(cat ${out})' USR1; trap 'echo asked to end; exit 7' TERM; echo has $(cat ${out}); while :; do sleep 0.05; done`
    const child = muster(['render', '--confdir', folder, '--reload-signal', 'USR1', '--', 'sh', '-c', script])
    await child.untilOutput(/has 1/)
    await client.set(`${prefix}/n`, '2')
    await child.untilOutput(/told 2/)
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 7, signal: null })
    expect(child.stdout).toContain('asked to end')
  })

  test('with -onetime, starts the command only if all files were rendered', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{getv "/n"}}')
    const words = ['render', '-onetime', '-confdir', folder, '--', 'sh', '-c', `echo has $(cat ${folder}/out); exit 7`]
    const child = muster(words)
    expect([await child.exited, child.stdout]).toEqual([{ code: 7, signal: null }, 'has 1\n'])
    await client.delete(`${prefix}/n`)
    const second = muster(words)
    expect([await second.exited, second.stdout]).toEqual([{ code: 1, signal: null }, ''])
    const nobody = muster(['render', '-confdir', folder, '--reload-signal', 'HUP'])
    expect((await nobody.exited).code).toBe(1)
    expect(nobody.stderr).toContain('--reload-signal and --restart need a COMMAND after --')
  })

  test('delays the reload signal so that a newly started command can install its handler', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{getv "/n"}}')
    const out = join(folder, 'out')
    const child = muster(['render', '--confdir', folder, '--', 'sh', '-c', slowStarter(`cat ${out}`)])
    await child.untilOutput(/has 1/)
    await client.set(`${prefix}/n`, '2')
    await child.untilOutput(/told 2/)
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 143, signal: null })
  })

  test('reloads the config directory on SIGHUP, and exits with 0 on SIGTERM', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{getv "/n"}}')
    const child = muster(['render', '--confdir', folder])
    await until(join(folder, 'out'), '1')
    const toml = await readFile(join(folder, 'conf.d/a.toml'), 'utf8')
    await writeFile(join(folder, 'b'), toml.replace('/out"', '/other"'))
    await rename(join(folder, 'b'), join(folder, 'conf.d/b.toml'))
    child.kill('SIGHUP')
    await until(join(folder, 'other'), '1')
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 0, signal: null })
  })

  test('exits on SIGTERM while check_cmd hangs, with -onetime, -interval and -watch', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const ends = [
      { words: ['-onetime'], code: 1 },
      { words: ['-interval', '1'], code: 0 },
      { words: ['-watch'], code: 0 },
    ].map(async ({ words, code }) => {
      const folder = await confd(
        prefix,
        '{{getv "/n"}}',
        'check_cmd = "echo $$ >{{.dest}}.pid; sleep 600"\ncommand_timeout = "1h"',
      )
      const toml = await readFile(join(folder, 'conf.d/a.toml'), 'utf8')
      await writeFile(join(folder, 'conf.d/b.toml'), toml.replace('/out"', '/other"').replace(/check_cmd.*/, ''))
      const child = muster(['render', '-confdir', folder, ...words])
      const pid = await eventually(
        'the check',
        async () => Number(await readFile(join(folder, 'out.pid'), 'utf8')) || undefined,
      )
      child.kill('SIGTERM')
      expect(await child.exited, words.join(' ')).toEqual({ code, signal: null })
      expect(() => process.kill(pid, 0), words.join(' ')).toThrow('ESRCH')
      expect((await readdir(folder)).filter((name) => name.startsWith('.'))).toEqual([])
      expect(child.stderr, words.join(' ')).not.toMatch(/stays|ERROR/)
    })
    await Promise.all(ends)
  })

  test('polls for changes with -interval', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const folder = await confd(prefix, '{{getv "/n"}}')
    muster(['render', '-confdir', folder, '-interval', '1'])
    await until(join(folder, 'out'), '1')
    await client.set(`${prefix}/n`, '2')
    await until(join(folder, 'out'), '2')
  })
})

describe('muster env', () => {
  test('passes the keys to the command as environment variables, and exits with its exit code', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/db/url`, 'db:5432')
    await client.set(`${prefix}/9lives`, 'x y')
    const script = 'echo "$DB_URL|$_9LIVES|$OWN"; exit 5'
    const child = muster(['env', '--onetime', prefix, '--', 'sh', '-c', script], { OWN: 'mine' })
    expect(await child.exited).toEqual({ code: 5, signal: null })
    expect(child.stdout).toBe('db:5432|x y|mine\n')
    const pristine = muster(['env', '--onetime', '--pristine', prefix, '--', '/usr/bin/env'], { OWN: 'mine' })
    await pristine.exited
    expect(pristine.stdout.trim().split('\n').toSorted()).toEqual(['DB_URL=db:5432', '_9LIVES=x y'])
  })

  test('batches changes into few restarts, and ignores unchanged values and unrelated keys', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const script = 'echo "n is $N"; exec sleep 600'
    const child = muster(['env', '--wait', '50ms:1s', prefix, '--', 'sh', '-c', script])
    await child.untilOutput(/n is 1/)
    await client.set(`${prefix}/n`, '1')
    await client.set('/elsewhere', 'x')
    for (let n = 2; n <= 20; n += 1) await client.set(`${prefix}/n`, String(n))
    await child.untilOutput(/n is 20/)
    expect(child.stdout.split('\n').length).toBeLessThan(8)
    expect(child.stdout.match(/n is 1\n/g)).toHaveLength(1)
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 143, signal: null })
  })

  test('with --signal, signals the command instead of restarting it, and forwards other signals', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const script = 'trap "echo changed" HUP; trap "echo passed on; exit 0" USR2; echo up; while :; do sleep 0.05; done'
    const child = muster(['env', '--signal', 'HUP', '--wait', '20ms', prefix, '--', 'sh', '-c', script])
    await child.untilOutput(/up/)
    await client.set(`${prefix}/n`, '2')
    await child.untilOutput(/changed/)
    child.kill('SIGUSR2')
    expect(await child.exited).toEqual({ code: 0, signal: null })
    expect(child.stdout).toContain('passed on')
  })

  test('delays the reload signal so that a newly started command can install its handler', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const script = slowStarter('echo $N')
    const child = muster(['env', '--signal', 'HUP', '--wait', '1ms', prefix, '--', 'sh', '-c', script])
    await child.untilOutput(/has 1/)
    await client.set(`${prefix}/n`, '2')
    await child.untilOutput(/told 1/)
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 143, signal: null })
  })

  test('does not start the command if a prefix is missing, unless --allow-missing names it', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const once = (...words: string[]) =>
      muster(['env', '--onetime', prefix, '--prefix', '/no/such', ...words, '--', 'printenv', 'N'])
    const refused = once()
    expect([(await refused.exited).code, refused.stdout]).toEqual([1, ''])
    expect(refused.stderr).toContain('/no/such does not exist')
    const allowed = once('--allow-missing', '/no/such')
    expect([(await allowed.exited).code, allowed.stdout]).toEqual([0, '1\n'])
  })

  test('waits for usable keys, and keeps the environment when later keys collide or are deleted', async () => {
    const prefix = freshPrefix()
    const child = muster(['env', '--wait', '1ms', prefix, '--', 'sh', '-c', 'echo "has $A_B"; exec sleep 600'])
    await child.untilOutput(/not started yet: .* does not exist/)
    await client.set(`${prefix}/a/b`, '1')
    await child.untilOutput(/has 1/)
    await client.set(`${prefix}/a_b`, '2')
    await child.untilOutput(/keeps its environment: .* both give A_B/)
    await client.delete(prefix, { recursive: true })
    await child.untilOutput(/keeps its environment: .* does not exist/)
    await client.set(`${prefix}/a_b`, '3')
    await expect.poll(() => child.stdout).toBe('has 1\nhas 3\n')
    child.kill('SIGTERM')
    expect((await child.exited).code).toBe(143)
  })

  test('exits with 127 if the command is not found, and with 1 if the store is unreachable', async () => {
    const prefix = freshPrefix()
    await client.set(`${prefix}/n`, '1')
    const missing = muster(['env', '--onetime', prefix, '--', '/no/such/program'])
    expect((await missing.exited).code).toBe(127)
    expect(missing.stderr).toContain('cannot run "/no/such/program"')
    const dead = muster(['--endpoint', `http://127.0.0.1:${await freePort()}`, 'env', '--onetime', '/', '--', 'true'])
    expect((await dead.exited).code).toBe(1)
    expect(dead.stderr).toMatch(/^.*muster: .*MUSTER_CLIENT_UNREACHABLE/s)
  })
})

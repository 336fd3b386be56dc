/** Tests the output and exit status of `musterd`. Startup failures are tested in `tests/e2e/process/start.test.ts`. */

import { existsSync } from 'node:fs'
import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { type Child, NODE } from '../support/child.ts'
import { MUSTERD } from '../support/commands.ts'
import { freePort } from '../support/free-port.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

/** Runs the command in a folder of its own; it is gone when the test is over. */
function musterd(words: readonly string[], folder: string): Child {
  return startChild(NODE, [MUSTERD, ...words], { cwd: folder, env: { PATH: process.env['PATH'], NO_COLOR: '1' } })
}

/** Flags of a single member on two free ports. */
async function flags(): Promise<{
  readonly words: readonly string[]
  readonly clients: number
  readonly peers: number
}> {
  const [clients, peers] = [await freePort(), await freePort()]
  const urls = [`http://127.0.0.1:${clients}`, `http://127.0.0.1:${peers}`]
  const words = [
    ...[`--listen-client-urls=${urls[0]}`, `--advertise-client-urls=${urls[0]}`],
    ...[`--listen-peer-urls=${urls[1]}`, `--initial-advertise-peer-urls=${urls[1]}`],
  ]
  return { words, clients, peers }
}

async function outcome(child: Child) {
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

test.each([
  ['writable only by its owner', 0o700, true],
  ['world-writable', 0o777, false],
])('caches compiled code in a temp directory only if the directory is private (%s)', async (_, mode, isKept) => {
  const temporary = await scratchDir()
  const name = `muster-cache-${process.geteuid?.()}`
  await mkdir(join(temporary, name))
  await chmod(join(temporary, name), mode)
  const env = { TMPDIR: temporary, NODE_COMPILE_CACHE: undefined }
  const child = startChild(NODE, [MUSTERD, ...(await flags()).words], { cwd: await scratchDir(), env })
  await expect.poll(() => child.stdout).toContain('musterd is ready')
  expect(await readdir(temporary)).toEqual([name])
  expect((await readdir(join(temporary, name))).length > 0).toBe(isKept)
})

describe('command-line arguments', () => {
  test('--help and --version print to stdout and exit with 0', async () => {
    expect(await outcome(musterd(['--version'], await scratchDir()))).toMatchObject({ code: 0, stderr: '' })
    const help = await outcome(musterd(['--help'], await scratchDir()))
    expect(help).toMatchObject({ code: 0, stderr: '' })
    expect(help.stdout).toContain('--initial-cluster')
  })

  test.each([
    ['/usr/local/bin/etcd', /^musterd \d/],
    ['etcd', /^musterd \d/],
    ['musterd', /^musterd \d/],
    ['/usr/local/bin/etcdctl', /^muster \d/],
  ])(
    "accepts the program name %s as the first argument, as in commands for etcd's Docker image",
    async (program, said) => {
      const { code, stdout } = await outcome(musterd([program, '--version'], await scratchDir()))
      expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringMatching(said) })
    },
  )

  test('"etcdctl endpoint health" runs the health check', async () => {
    const words = ['etcdctl', 'endpoint', 'health', '--endpoints', `http://127.0.0.1:${await freePort()}`]
    const { code, stderr } = await outcome(musterd(words, await scratchDir()))
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/^unhealthy: /) })
  })

  test('an unknown option prints a short error to stderr and creates no data directory', async () => {
    const folder = await scratchDir()
    expect(await outcome(musterd(['--nane', 'x'], folder))).toEqual({
      code: 2,
      stdout: '',
      stderr: "musterd: unknown option '--nane' (Did you mean --name?)\nRun 'musterd --help' for the options.\n",
    })
    expect(existsSync(join(folder, 'default.etcd'))).toBe(false)
  })
})

describe('fatal errors', () => {
  const sentence = /^cannot use ".*taken" as data directory: .*taken is a file$/

  test('are printed to stderr with their code, and also written to the log file', async () => {
    const folder = await scratchDir()
    await writeFile(join(folder, 'taken'), '')
    const words = [...(await flags()).words, '--data-dir=taken', '--log-outputs=log']
    const { code, stderr } = await outcome(musterd(words, folder))
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^musterd: cannot .* \(MUSTER_DATA_DIR_UNUSABLE\)\n$/)])
    expect(await readFile(join(folder, 'log'), 'utf8')).toMatch(/ fatal cannot use .* code=MUSTER_DATA_DIR_UNUSABLE\n$/)
  })

  test('are printed as one line of JSON with --log-format=json', async () => {
    const folder = await scratchDir()
    await writeFile(join(folder, 'taken'), '')
    const words = [...(await flags()).words, '--data-dir=taken', '--log-format=json']
    const { stderr } = await outcome(musterd(words, folder))
    expect(stderr).toMatch(/^[^\n]+\n$/)
    expect(JSON.parse(stderr)).toMatchObject({
      ...{ level: 60, code: 'MUSTER_DATA_DIR_UNUSABLE', msg: expect.stringMatching(sentence) },
    })
  })

  test('a usage error is also printed as one line of JSON with --log-format=json', async () => {
    const { code, stderr } = await outcome(musterd(['-log-format', 'json', '--nane', 'x'], await scratchDir()))
    expect(code).toBe(2)
    expect(stderr).toMatch(/^[^\n]+\n$/)
    expect(JSON.parse(stderr)).toMatchObject({ level: 60, msg: expect.stringMatching(/^unknown option '--nane'/) })
  })
})

describe('a single member', () => {
  test('prints one line when ready, and shuts down cleanly with status 0 on SIGTERM', async () => {
    const folder = await scratchDir()
    const { words, clients, peers } = await flags()
    const child = musterd([...words, '--name', 'one'], folder)
    await child.untilOutput(/^musterd is ready: .*\n/m)
    expect(child.stdout).toMatch(/^musterd is ready: member "one" \([0-9a-f]+\) of cluster [0-9a-f]+ serves .*\n$/)
    expect(child.stdout).toContain(`http://127.0.0.1:${clients}`)
    expect(child.stdout).toContain(`http://127.0.0.1:${peers}`)
    expect(existsSync(join(folder, 'one.etcd'))).toBe(true)

    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 0, signal: null })
  })

  test('exits with 0 on a SIGTERM that arrives before its data is loaded', async () => {
    const folder = await scratchDir()
    const child = musterd([...(await flags()).words, '--name', 'one'], folder)
    // Its folder is made at the beginning of that; what follows takes longer than a look.
    const deadlineMs = performance.now() + 30_000
    while (!existsSync(join(folder, 'one.etcd')) && performance.now() < deadlineMs) await setImmediate()
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 0, signal: null })
  })

  test('treats two simultaneous signals as one, because npm forwards a Ctrl-C that the terminal already sent', async () => {
    const child = musterd((await flags()).words, await scratchDir())
    await child.untilOutput(/ready/)
    child.kill('SIGINT')
    child.kill('SIGTERM')
    expect(await child.exited).toEqual({ code: 0, signal: null })
  })

  test('logs a warning for an obsolete flag and still starts', async () => {
    const child = musterd([...(await flags()).words, '-enable-v2', '--logger', 'zap'], await scratchDir())
    await child.untilOutput(/ready/)
    child.kill('SIGTERM')
    await child.exited
    expect(child.stderr).toContain('flag --enable-v2 is ignored')
    expect(child.stderr).toContain('flag --logger is ignored')
  })
})

/**
 * Tests the components that switch a command to a newer Node.js. tests/containers/install.sh tests them together on real Node.js 18 and 20.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { fetchRelease } from '../../bin/runtime/fetch.ts'
import { rewriteLauncher } from '../../bin/runtime/launchers.ts'
import { releasesFor } from '../../bin/runtime/releases.ts'
import { NODE, ROOT } from '../support/child.ts'
import { quoted } from '../support/commands.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

test('the preferred Node.js download is the version in package-lock.json', async () => {
  const { packages } = JSON.parse(await readFile(join(ROOT, 'package-lock.json'), 'utf8'))
  for (const platform of ['linux', 'darwin']) {
    for (const arch of ['x64', 'arm64']) {
      const hint = 'update versions and checksums in bin/runtime/releases.ts'
      expect(releasesFor(platform, arch)[0]?.version, hint).toBe(packages['node_modules/node'].version)
    }
  }
})

describe('a command script patched to use a downloaded Node.js runtime', () => {
  /** A package in a path with a space, whose runtime marks the environment, and a link to its command. */
  async function install() {
    const folder = await scratchDir()
    const root = join(folder, 'my package')
    await mkdir(root)
    const [command, runtime] = [join(root, 'command.mjs'), join(root, 'runtime')]
    const says = '[process.pid, process.env.BROUGHT, process.env["a.b-c"], ...process.argv.slice(2)]'
    await writeFile(command, `#!/usr/bin/env node\nimport 'node:fs'\nconsole.log(JSON.stringify(${says}))\n`)
    await writeFile(runtime, `#!/bin/bash\nBROUGHT=yes exec ${quoted(NODE)} "$@"\n`, { mode: 0o755 })
    rewriteLauncher(command, runtime)
    return { folder, root, command, runtime }
  }

  async function run(program: string, ...args: string[]) {
    const child = startChild(program, args, { env: { 'a.b-c': 'kept' } })
    expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
    const [pid, ...rest] = JSON.parse(child.stdout)
    expect(pid).toBe(child.pid)
    return rest
  }

  test('runs on that runtime in the same process, even through a symlink and after the package is moved', async () => {
    const { folder, root } = await install()
    await rename(root, join(folder, 'moved package'))
    await symlink('moved package/command.mjs', join(folder, 'link'))
    expect(await run(join(folder, 'link'), 'a b', '', '*')).toEqual(['yes', 'kept', 'a b', '', '*'])
  })

  test('is still valid JavaScript, and patching it again changes nothing', async () => {
    const { command, runtime } = await install()
    const once = await readFile(command, 'utf8')
    rewriteLauncher(command, runtime)
    expect(await readFile(command, 'utf8')).toBe(once)
    expect(await run(NODE, command, 'x')).toEqual([null, 'kept', 'x'])
  })

  test('falls back to the system Node.js when the runtime has been deleted', async () => {
    const { command, runtime } = await install()
    await rm(runtime)
    expect(await run(command)).toEqual([null, 'kept'])
  })
})

describe('the parent process that relays signals', () => {
  function relay(script: string) {
    const code = `import { runAsChild } from ${JSON.stringify(join(ROOT, 'bin/runtime/relay.ts'))}
      process.env.WATCHDOG_PID = process.pid
      await runAsChild(process.execPath, ['--eval', ${JSON.stringify(script)}])`
    return startChild(NODE, ['--input-type=module', '--eval', code], { group: true })
  }
  const STAY = 'console.log("pid", process.pid); setTimeout(() => {}, 60_000)'

  test("forwards signals and exits with its child's status", async () => {
    const signals = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']
    const parent = relay(`for (const name of ${JSON.stringify(signals)}) process.on(name, () => console.log(name))
      process.on('SIGTERM', () => process.exit(7)); ${STAY}`)
    await parent.untilOutput(/^pid/)
    for (const signal of signals) {
      process.kill(parent.pid, signal)
      await parent.untilOutput(new RegExp(signal))
    }
    process.kill(parent.pid, 'SIGTERM')
    expect(await parent.exited).toEqual({ code: 7, signal: null })
  })

  test.each(['SIGTERM', 'SIGINT', 'SIGHUP'])(
    'does not forward a %s that was sent to the whole process group',
    async (signal) => {
      const parent = relay(`let count = 0, asked = 0
      process.on('${signal}', () => console.log('got', ++count))
      process.on('SIGUSR2', () => setImmediate(() => console.log('answer', ++asked, count))); ${STAY}`)
      await parent.untilOutput(/^pid/)
      let asked = 0
      // The relay keeps the order of signals, so a repeated one would arrive before this question.
      const count = async () => {
        process.kill(parent.pid, 'SIGUSR2')
        return Number((await parent.untilOutput(new RegExp(`answer ${++asked} (\\d+)`)))[1])
      }
      expect(await count()).toBe(0)
      for (const [before, target] of [parent.pid, -parent.pid, -parent.pid].entries()) {
        process.kill(target, signal)
        await parent.untilOutput(new RegExp(`got ${before + 1}`))
        expect(await count()).toBe(before + 1)
      }
    },
  )

  test.each(['SIGTERM', 'SIGKILL'])('terminates with %s when that signal killed its child', async (signal) => {
    expect(await relay(`process.kill(process.pid, '${signal}')`).exited).toEqual({ code: null, signal })
  })

  test('its child exits when the parent is killed with SIGKILL', async () => {
    const parent = relay(STAY).mayFail()
    await parent.untilOutput(/^pid/)
    process.kill(parent.pid, 'SIGKILL')
    // The child shares the parent's standard output, which closes when both are gone.
    await expect.poll(() => parent.exit).toEqual({ code: null, signal: 'SIGKILL' })
  })

  test('unsets WATCHDOG_PID so that its child can notify the systemd watchdog', async () => {
    const parent = relay('console.log(process.env.WATCHDOG_PID ?? "unset")')
    await parent.exited
    expect(parent.stdout).toBe('unset\n')
  })
})

describe('a downloaded Node.js build', () => {
  /** An `npm` whose registry has one package, with this script as its Node.js. */
  async function offer(script: string) {
    const [registry, home] = [await scratchDir(), await scratchDir()]
    await mkdir(join(registry, 'package/bin'), { recursive: true })
    await writeFile(join(registry, 'package/bin/node'), `#!/bin/sh\n${script}\n`)
    const packed = join(registry, 'node-test-26.0.0.tgz')
    execFileSync('tar', ['-czf', packed, 'package'], { cwd: registry })
    await writeFile(join(registry, 'npm'), `#!/bin/sh\ncp ${packed} "$4"\n`, { mode: 0o755 })
    vi.stubEnv('PATH', `${registry}:${process.env['PATH']}`)
    onTestFinished(() => void vi.unstubAllEnvs())
    const hash = createHash('sha512').update(await readFile(packed))
    return { home, release: { name: 'node-test', version: '26.0.0', integrity: `sha512-${hash.digest('base64')}` } }
  }

  test.each([
    ['is kept if it runs', 'echo v26.0.0', ['node']],
    ['is deleted if it fails to run', 'exit 127', []],
  ])('is run once to verify it, and %s', async (_name, script, left) => {
    const { home, release } = await offer(script)
    expect(fetchRelease(release, join(home, 'node'))).toBe(left.length > 0)
    expect(await readdir(home)).toEqual(left)
  })

  test('is never run if its checksum is wrong', async () => {
    const mark = join(await scratchDir(), 'ran')
    const { home, release } = await offer(`touch ${mark}; echo v26.0.0`)
    expect(() => fetchRelease({ ...release, integrity: 'sha512-other' }, join(home, 'node'))).toThrow('wrong checksum')
    expect([existsSync(mark), await readdir(home)]).toEqual([false, []])
  })
})

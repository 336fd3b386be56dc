/** Tests that an agent that fails leaves no child process running. */

import { existsSync, readFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runAgent } from '../../bin/muster/services/agent-run.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { eventually } from '../support/eventually.ts'
import { LogBook } from '../support/render-rig.ts'
import { scratchDir } from '../support/scratch.ts'
import { deadPort } from '../support/tcp-proxy.ts'

async function rig() {
  vi.stubEnv('MUSTER_RUNTIME_DIR', await scratchDir())
  onTestFinished(() => void vi.unstubAllEnvs())
  const started = `${await scratchDir()}/pid`
  const run = async (metricsAddr: string | undefined, begin: () => Promise<void>) => {
    const words = { resync: 60, shutdownTimeout: 100, deregisterOnExit: true, logFormat: 'json' }
    return runAgent({
      log: new LogBook(),
      flags: metricsAddr === undefined ? words : { ...words, metricsAddr },
      settings: resolveRegistrationOptions({}),
      connection: { endpoints: [`http://127.0.0.1:${await deadPort()}`] },
      createSource: () => ({
        start: begin,
        reload: undefined,
        resync: () => {},
        end: async () => {},
        release: async () => {},
      }),
      program: { argv: ['sh', '-c', 'echo $$ >"$0"; exec sleep 60', started], instances: [], lingerMs: 0 },
    })
  }
  return { started, run }
}

test('reports an invalid or busy listen address before starting the command', async () => {
  const { started, run } = await rig()
  await expect(run('nonsense', async () => {})).rejects.toMatchObject({ code: 'MUSTER_REGISTER_BAD_SETTINGS' })
  const server = createServer()
  onTestFinished(() => void server.close())
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const { port } = server.address() as AddressInfo
  await expect(run(`127.0.0.1:${port}`, async () => {})).rejects.toMatchObject({ code: 'EADDRINUSE' })
  expect(existsSync(started)).toBe(false)
})

test('stops the command if the agent fails after starting it', async () => {
  const { started, run } = await rig()
  const pid = () => Number(readFileSync(started, 'utf8')) || undefined
  const begin = () => eventually('its start', pid).then(() => Promise.reject(new Error('it fails')))
  await expect(run(undefined, begin)).rejects.toThrow('it fails')
  expect(() => process.kill(pid(), 0)).toThrow('ESRCH')
})

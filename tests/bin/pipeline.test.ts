/** Tests that an agent with a mistake in its flags starts no program. */

import { existsSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runPipeline } from '../../bin/muster/programs/pipeline.ts'
import { ProgramRegistration } from '../../bin/muster/programs/registration-part.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { LogBook } from '../support/render-rig.ts'
import { scratchDir } from '../support/scratch.ts'
import { deadPort } from '../support/tcp-proxy.ts'

async function rig() {
  vi.stubEnv('MUSTER_RUNTIME_DIR', await scratchDir())
  onTestFinished(() => void vi.unstubAllEnvs())
  const started = `${await scratchDir()}/pid`
  const run = async (metricsAddr: string) => {
    const flags = { resync: 60, shutdownTimeout: 100, deregisterOnExit: true, metricsAddr }
    const settings = resolveRegistrationOptions({})
    const pipeline = {
      argv: ['sh', '-c', 'echo $$ >"$0"; exec sleep 60', started],
      flags,
      lifecycle: {},
      connection: { endpoints: [`http://127.0.0.1:${await deadPort()}`] },
      registration: (context) => new ProgramRegistration({ ...context, flags, settings, services: [] }),
    }
    return runPipeline(pipeline, new LogBook())
  }
  return { started, run }
}

test('reports an invalid or busy listen address before starting the command', async () => {
  const { started, run } = await rig()
  await expect(run('nonsense')).rejects.toMatchObject({ code: 'MUSTER_REGISTER_BAD_SETTINGS' })
  const server = createServer()
  onTestFinished(() => void server.close())
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const { port } = server.address() as AddressInfo
  await expect(run(`127.0.0.1:${port}`)).rejects.toMatchObject({ code: 'EADDRINUSE' })
  expect(existsSync(started)).toBe(false)
})

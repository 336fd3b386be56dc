/** Global setup for each vitest run. Builds the commands that tests start, and keeps the caller's settings from reaching the workers. */
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from './child.ts'
import { SEED } from './search.ts'

/** What muster, etcd and the tools that muster replaces read. The time zone and the locale stay: no result may depend on them. */
const SETTINGS = /^((MUSTER|ETCD|ETCDCTL|CONFD|CONSUL|DOCKER|WATCHDOG)_|(NOTIFY_SOCKET|XDG_RUNTIME_DIR)$)/
/** Tests paste scratch folders into shell lines and nginx's files. And the path of a Unix socket has about 100 bytes at most. */
const SHORT_PLAIN_PATH = /^[\w./-]{1,24}$/

export function setup(): () => void {
  execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: ROOT, stdio: 'inherit' })
  console.log(`TEST_SEED=${SEED}`)
  for (const name of Object.keys(process.env)) if (SETTINGS.test(name)) delete process.env[name]
  leaveProxyToNpm()
  process.umask(0o022)

  const parent = SHORT_PLAIN_PATH.test(realpathSync(tmpdir())) ? tmpdir() : '/tmp'
  const folder = mkdtempSync(join(realpathSync(parent), 'muster-'))
  // Some programs run as another user.
  chmodSync(folder, 0o1777)
  process.env['TMPDIR'] = folder
  return () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
}

/** Only npm leaves this machine. curl and etcdctl would send requests for our members to the proxy. */
function leaveProxyToNpm(): void {
  const { env } = process
  const options = { https_proxy: 'https_proxy', http_proxy: 'proxy', no_proxy: 'noproxy' }
  for (const [name, option] of Object.entries(options)) {
    const value = env[name] || env[name.toUpperCase()]
    if (value) env[`npm_config_${option}`] ||= value
  }
  for (const name of Object.keys(env)) if (/^(https?|all|no)_proxy$/i.test(name)) delete env[name]
}

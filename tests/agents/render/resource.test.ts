/**
 * Tests the parsing of template resources, settings and durations: confd's fields, muster's own fields, and the error for each invalid
 * value.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseDuration, parseWait } from '../../../src/agents/feeds/duration.ts'
import { readDirectory } from '../../../src/agents/render/directory.ts'
import { parseSignal } from '../../../src/agents/render/fields.ts'
import { parseResource } from '../../../src/agents/render/resource.ts'
import { readConfdSettings } from '../../../src/agents/render/settings-file.ts'
import { scratchDir } from '../../support/scratch.ts'

const DEFAULTS = { directory: '/etc/confd', prefix: '', wait: undefined, hasCommand: false }

function parse(toml: string, defaults = DEFAULTS) {
  return parseResource('web.toml', `[template]\n${toml}`, defaults)
}

const LEAST = 'src = "web.tmpl"\ndest = "/tmp/web"\nkeys = ["/web"]'

describe('a template resource', () => {
  test("is accepted unchanged in confd's format", () => {
    const toml = `
src = "nginx.conf.tmpl"
dest = "/etc/nginx/nginx.conf"
prefix = "/production"
uid = 0
gid = -1
mode = "0644"
keys = [ "/nginx", "services/web/" ]
check_cmd = "/usr/sbin/nginx -t -c {{.src}}"
reload_cmd = "/usr/sbin/service nginx restart"`
    expect(parse(toml)).toEqual({
      name: 'web.toml',
      src: '/etc/confd/templates/nginx.conf.tmpl',
      dest: '/etc/nginx/nginx.conf',
      keys: ['/production/nginx', '/production/services/web'],
      prefix: '/production',
      mode: 0o644,
      createsDestDirs: false,
      uid: 0,
      gid: undefined,
      checkCommand: '/usr/sbin/nginx -t -c {{.src}}',
      reload: {
        command: '/usr/sbin/service nginx restart',
        signal: undefined,
        pidFile: undefined,
        container: undefined,
      },
      wait: { minMs: 20, maxMs: 1_000 },
      backup: false,
      errorOnMissingKey: true,
      commandTimeoutMs: 60_000,
      warnings: [],
    })
  })

  test('has case-insensitive field names, and ignores an unknown owner with a warning', () => {
    const toml = '[TEMPLATE]\nSRC = "a"\nDest = "/b"\nKeys = ["/c"]\nOwner = "no such user"'
    expect(parseResource('web.toml', toml, DEFAULTS)).toMatchObject({
      ...{ src: '/etc/confd/templates/a', dest: '/b', keys: ['/c'], uid: undefined },
      warnings: ['owner "no such user" does not exist on this machine: the file keeps its owner'],
    })
  })

  test('is rejected if a misspelled field or an unknown group would drop a safeguard', () => {
    expect(() => parse(`${LEAST}\nchek_cmd = "x"`)).toThrow('unknown field chek_cmd')
    expect(() => parse(`${LEAST}\ngroup = "no such group"\nmode = "0640"`)).toThrow('another group')
    expect(parse(`${LEAST}\ngroup = "no such group"\nmode = "0644"`).warnings).toHaveLength(1)
  })

  test('may list 192 keys', () => {
    const keys = Array.from({ length: 192 }, (_, n) => `/a/${n}`)
    expect(parse(`src = "a"\ndest = "b"\nkeys = ${JSON.stringify(keys)}`).keys).toHaveLength(192)
  })

  test("supports muster's additional fields", () => {
    const toml = `${LEAST}
owner = "root"
group = "root"
wait = "2s:10s"
reload_signal = "hup"
reload_pid_file = "/run/web.pid"
reload_container = "web"
backup = true
error_on_missing_key = false
command_timeout = "5s"`
    expect(parse(toml)).toMatchObject({
      uid: 0,
      gid: 0,
      wait: { minMs: 2_000, maxMs: 10_000 },
      reload: { signal: 'SIGHUP', pidFile: '/run/web.pid', container: 'web' },
      backup: true,
      errorOnMissingKey: false,
      commandTimeoutMs: 5_000,
    })
  })

  test('accepts reload_signal without a target when the agent runs a command', () => {
    const resource = parse(`${LEAST}\nreload_signal = "usr1"`, { ...DEFAULTS, hasCommand: true })
    expect(resource.reload.signal).toBe('SIGUSR1')
  })

  test('uses the command-line prefix instead of its own', () => {
    const resource = parse(`${LEAST}\nprefix = "/own"`, { ...DEFAULTS, prefix: 'given' })
    expect(resource).toMatchObject({ keys: ['/given/web'], prefix: '/given' })
  })

  test.each([
    ['src = ""\ndest = "/x"\nkeys = ["/a"]', 'web.toml: src is missing'],
    ['src = "a"\nkeys = ["/a"]', 'web.toml: dest is missing'],
    ['src = "a"\ndest = "b"\nkeys = "c"', 'web.toml: keys is not a list of strings'],
    [`${LEAST}\nmode = "rw"`, 'web.toml: mode "rw" is not an octal number like 0644'],
    [`${LEAST}\nreload_signal = "BOO"`, 'web.toml: reload_signal "BOO" is not a signal'],
    [`${LEAST}\nwait = "10s:2s"`, 'web.toml: wait is "10s:2s": expected a value like "2s:10s", up to 596h'],
    [`${LEAST}\nwait = "1s:720h"`, 'web.toml: wait is "1s:720h": expected a value like "2s:10s", up to 596h'],
    [
      `${LEAST}\ncommand_timeout = "720h"`,
      'web.toml: command_timeout is "720h": expected a duration like "30s", up to 596h',
    ],
    [
      `${LEAST}\ncommand_timeout = "-1s"`,
      'web.toml: command_timeout is "-1s": expected a duration like "30s", up to 596h',
    ],
    [
      `${LEAST}\ncommand_timeout = "soon"`,
      'web.toml: command_timeout is "soon": expected a duration like "30s", up to 596h',
    ],
    [
      `${LEAST}\nreload_signal = "hup"\nreload_cmd = "true"`,
      'web.toml: reload_signal SIGHUP has nothing to signal: expected reload_pid_file, reload_container or a COMMAND after --',
    ],
  ])('is rejected with a message if it is invalid: %s', (toml, message) => {
    expect(() => parse(toml)).toThrow(expect.objectContaining({ code: 'MUSTER_RENDER_CONFIG', message }))
  })

  test('is found in subdirectories too, sorted by name; a broken one is reported without affecting others', async () => {
    const directory = await scratchDir()
    await mkdir(join(directory, 'conf.d/sub'), { recursive: true })
    // As Kubernetes mounts a file: a link that leads to a folder beside it.
    await mkdir(join(directory, 'conf.d/..2026'))
    for (const name of ['b.toml', 'a.toml', 'sub/c.toml', '..2026/a.toml']) {
      await writeFile(join(directory, 'conf.d', name), `[template]\n${LEAST}`)
    }
    await writeFile(join(directory, 'conf.d/README'), 'nothing')
    const defaults = { ...DEFAULTS, directory }
    const namesIn = () => readDirectory(defaults).resources.map(({ name }) => name)
    const problemsIn = () => readDirectory(defaults).broken.map(({ error }) => error.message)
    expect([namesIn(), problemsIn()]).toEqual([['a.toml', 'b.toml', 'sub/c.toml'], []])
    await writeFile(join(directory, 'conf.d/b.toml'), '[template\n')
    await writeFile(join(directory, 'conf.d/latin.toml'), Buffer.from('[template]\n# gr\xfcn', 'latin1'))
    expect(namesIn()).toEqual(['a.toml', 'sub/c.toml'])
    expect(problemsIn()).toEqual([
      expect.stringMatching(/conf\.d\/b\.toml, line 1: Invalid TOML/),
      expect.stringMatching(/conf\.d\/latin\.toml line 2 is not UTF-8; save it as UTF-8$/),
    ])
    expect(() => readDirectory({ ...defaults, directory: join(directory, 'none') })).toThrow(
      /^cannot read .*conf\.d: ENOENT/,
    )
  })

  test('is skipped if it raises the total number of keys above 10,000', async () => {
    const directory = await scratchDir()
    await mkdir(join(directory, 'conf.d'))
    const write = (name: string, keys: readonly string[]): Promise<void> =>
      writeFile(join(directory, 'conf.d', name), `[template]\nsrc = "a"\ndest = "b"\nkeys = ${JSON.stringify(keys)}`)
    await write('a.toml', ['/a', '/b'])
    await write('b.toml', ['/a', ...Array.from({ length: 9_999 }, (_, n) => `/many/${n}`)])
    await write('c.toml', ['/c'])
    const { resources, broken } = readDirectory({ ...DEFAULTS, directory })
    expect(resources.map(({ name }) => name)).toEqual(['a.toml', 'c.toml'])
    expect(broken.map(({ error }) => error.message)).toEqual([
      'b.toml brings the keys to 10001, more than 10000: follow directories above them instead',
    ])
  })
})

describe("confd's settings", () => {
  test('are case-insensitive, prefer the file to environment variables, and report unknown fields', async () => {
    const file = join(await scratchDir(), 'confd.toml')
    await writeFile(
      file,
      'Backend = "etcd"\ninterval = 60\nnodes = ["http://a:2379"]\nprefix = "/p"\nwatch = true\nclient_cert = "f"\ntable = "t"',
    )
    expect(readConfdSettings(file, { CONFD_CLIENT_CERT: 'v', CONFD_CLIENT_KEY: 'k' })).toMatchObject({
      backend: 'etcd',
      interval: 60,
      nodes: ['http://a:2379'],
      prefix: '/p',
      watch: true,
      clientCert: 'f',
      clientKey: 'k',
      unknown: ['table'],
    })
  })

  test('are empty when the file is missing, and reject an invalid interval by name', async () => {
    const folder = await scratchDir()
    expect(readConfdSettings(join(folder, 'none'), {})).toMatchObject({ nodes: [], backend: undefined })
    for (const seconds of ['0', '-1', '1.5', '2592000', 'nan']) {
      await writeFile(join(folder, 'confd.toml'), `interval = ${seconds}`)
      expect(() => readConfdSettings(join(folder, 'confd.toml'), {}), seconds).toThrow(
        /interval is .*: expected a whole number of seconds from 1 to 2145600$/,
      )
    }
    await writeFile(join(folder, 'confd.toml'), 'interval = "often"')
    expect(() => readConfdSettings(join(folder, 'confd.toml'), {})).toThrow(/interval is not a number$/)
  })
})

test("durations and waits are parsed in Go's syntax, and signals by their shell names", () => {
  expect(['500ms', '2s', '1m30s', '1.5s', '0', 'x', '5'].map(parseDuration)).toEqual([
    ...[500, 2_000, 90_000, 1_500, 0, undefined, 5_000],
  ])
  expect(['596h', '596h1ms', '720h', '-1s'].map(parseDuration)).toEqual([596 * 3_600_000, ...Array(3).fill(undefined)])
  expect(parseWait('5s')).toEqual({ minMs: 5_000, maxMs: 20_000 })
  expect(parseWait('500h')).toEqual({ minMs: 500 * 3_600_000, maxMs: 596 * 3_600_000 })
  expect(parseWait('5s:2s')).toBeUndefined()
  expect(['hup', 'SIGUSR1', 'TERM', 'x'].map(parseSignal)).toEqual(['SIGHUP', 'SIGUSR1', 'SIGTERM', undefined])
})

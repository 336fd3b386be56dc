/** Tests the building blocks of the render agent: debouncing, key patterns, host name lookups, limits, commands, reloads and environments. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { environmentOf, mergeEnvironments, variableName } from '../../../src/agents/env/environment.ts'
import { Debounce } from '../../../src/agents/feeds/debounce.ts'
import { LACKS_HIDDEN_KEYS } from '../../../src/agents/feeds/document-source.ts'
import { baseOf, cleanPath, compileGlob } from '../../../src/agents/render/functions/glob.ts'
import { signalReaders } from '../../../src/agents/render/reload.ts'
import { parseConfdTemplate, type RenderTextOptions, renderText } from '../../../src/agents/render/render-text.ts'
import { runCommand } from '../../../src/agents/render/shell.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { scratchDir } from '../../support/scratch.ts'
import { cases } from '../../support/search.ts'

const QUIET: RenderTextOptions = {
  env: {},
  nowMs: () => 0,
  resolver: { addresses: () => Promise.resolve([]), services: () => Promise.resolve([]) },
  missingIsEmpty: false,
  utc: true,
}

describe('debouncing', () => {
  beforeEach(() => {
    vi.useFakeTimers()
  })
  afterEach(() => {
    vi.useRealTimers()
  })

  test('runs once after no change has arrived for the minimum wait', () => {
    const run = vi.fn()
    const debounce = new Debounce({ minMs: 20, maxMs: 1_000 }, run)
    debounce.recordChange()
    vi.advanceTimersByTime(15)
    debounce.recordChange()
    vi.advanceTimersByTime(15)
    expect([run.mock.calls.length, debounce.isPending]).toEqual([0, true])
    vi.advanceTimersByTime(5)
    expect([run.mock.calls.length, debounce.isPending]).toEqual([1, false])
  })

  test('runs after the maximum wait even if changes never stop', () => {
    const run = vi.fn()
    const debounce = new Debounce({ minMs: 20, maxMs: 1_000 }, run)
    for (let ms = 0; ms <= 1_000; ms += 1) {
      debounce.recordChange()
      vi.advanceTimersByTime(1)
    }
    expect(run).toHaveBeenCalledTimes(1)
  })

  test('lengthens the wait while runs are frequent, and resets it after an idle period', () => {
    const run = vi.fn()
    const debounce = new Debounce({ minMs: 20, maxMs: 1_000 }, run)
    // Changes with gaps that are just too long for the shortest wait: a run each would be 50 in a second.
    for (let at = 0; at < 100; at += 1) {
      debounce.recordChange()
      vi.advanceTimersByTime(21)
    }
    expect(run.mock.calls.length).toBeLessThan(8)
    vi.advanceTimersByTime(3_000)
    run.mockClear()
    debounce.recordChange()
    vi.advanceTimersByTime(20)
    expect(run).toHaveBeenCalledTimes(1)
  })

  test('does not run after stop()', () => {
    const run = vi.fn()
    const debounce = new Debounce({ minMs: 20, maxMs: 1_000 }, run)
    debounce.recordChange()
    debounce.stop()
    vi.advanceTimersByTime(5_000)
    expect(run).not.toHaveBeenCalled()
  })
})

test('variables declared by a range hold the whole list in its else branch, as in Go', async () => {
  const source = '{{range $i, $x := gets "/none/*"}}{{else}}{{len $i}}{{$x}}{{end}}{{range $x := seq 1 2}}{{$x}}{{end}}'
  expect(await renderText(parseConfdTemplate('t', source), new Map(), QUIET)).toBe('0[]12')
})

describe('host name lookups in templates', () => {
  test('resolve, including lookups that depend on the results of earlier ones', async () => {
    const rounds: string[][] = []
    let round: string[] = []
    const resolver = {
      addresses: (host: string) => {
        if (round.length === 0) queueMicrotask(() => rounds.push(round.splice(0).toSorted()))
        round.push(host)
        return host === 'none'
          ? Promise.reject(Object.assign(new Error('no such host'), { code: 'ENOTFOUND' }))
          : Promise.resolve([`::1`, `10.0.0.${host.length}`])
      },
      services: (name: string) => {
        round.push(name)
        return Promise.resolve([
          { target: 'b.', port: 2, priority: 1, weight: 1 },
          { target: 'aa.', port: 1, priority: 1, weight: 1 },
        ])
      },
    }
    round = []
    const source =
      '{{range lookupSRV "web" "tcp" "x.org"}}{{.Target}}:{{.Port}}={{index (lookupIPV4 .Target) 0}} {{end}}{{lookupIP "abc"}} {{lookupIPV6 "abc"}} {{len (lookupIP "none")}}'
    const text = await renderText(parseConfdTemplate('t', source), new Map(), { ...QUIET, resolver })
    expect(text).toBe('aa.:1=10.0.0.3 b.:2=10.0.0.2 [10.0.0.3 ::1] [::1] 0')
  })

  test('fail when dependent lookups nest more than 10 deep', async () => {
    const resolver = { ...QUIET.resolver, addresses: (host: string) => Promise.resolve([`${host}x`]) }
    const source = '{{define "r"}}{{range lookupIP .}}{{template "r" .}}{{end}}{{end}}{{template "r" "a"}}'
    await expect(renderText(parseConfdTemplate('t', source), new Map(), { ...QUIET, resolver })).rejects.toThrow(
      'more than 10 deep',
    )
  })
})

describe('template limits', () => {
  const refused = async (source: string): Promise<string> => {
    try {
      await renderText(parseConfdTemplate('t', source), new Map(), QUIET)
      return 'it was rendered'
    } catch (error) {
      return (error as Error).message
    }
  }

  test.each([
    ['{{define "r"}}{{template "r"}}{{end}}{{template "r"}}', /templates call each other more than 200 deep$/],
    ['{{seq 1 100001}}', /seq of more than 100000 numbers$/],
    [
      '{{printf "%1000000d" 1}}{{range seq 1 70}}{{printf "%1000000d" 1}}{{end}}',
      /longer than 67108864 characters: split/,
    ],
    ['{{if true}}'.repeat(201), /statements nest deeper than 200$/],
    [`{{${'('.repeat(201)}1${')'.repeat(201)}}}`, /parentheses nest deeper than 200$/],
  ])('rejects a template that exceeds a limit: %s', async (source, message) => {
    expect(await refused(source)).toMatch(message)
  })

  test('arbitrary text either renders or fails with an error that has a line number', async () => {
    const piece = fc.constantFrom(
      ...[
        '{{',
        '}}',
        '{{-',
        '-}}',
        '/*',
        '*/',
        '"',
        '`',
        "'",
        '\\',
        '$x',
        ':=',
        '=',
        '|',
        '(',
        ')',
        '.',
        '.A',
        ' ',
        '\n',
        ',',
      ],
      ...[
        'if',
        'else',
        'end',
        'range',
        'with',
        'define',
        'template',
        'block',
        'break',
        '1',
        '1.5e',
        '0x',
        'true',
        'nil',
        'len',
        'é',
        '\ud800',
      ],
    )
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 30 }), async (pieces) => {
        expect(await refused(pieces.join(''))).toMatch(/^(it was rendered$|template: t:\d+:)/)
      }),
      { numRuns: cases(2_000) },
    )
  })
})

describe('key glob patterns', () => {
  test('do not match across slashes, and are rejected if malformed', () => {
    const matches = (pattern: string, key: string): boolean => compileGlob(pattern)(key)
    expect(matches('/a/*', '/a/b')).toBe(true)
    expect(matches('/a/*', '/a/b/c')).toBe(false)
    expect(matches('/a/[b-d]?', '/a/cx')).toBe(true)
    expect(matches('/a/[^b]', '/a//')).toBe(false)
    expect(matches('/a.b', '/axb')).toBe(false)
    for (const pattern of ['[', '[]', '[a', '[-]', '[a-', 'a\\'])
      expect(() => matches(pattern, 'x'), pattern).toThrow(/pattern/)
  })

  test('match quickly even with many stars', () => {
    expect(compileGlob(`/${'*a'.repeat(20)}*b`)(`/${'a'.repeat(5_000)}`)).toBe(false)
    expect(compileGlob(`/${'*a'.repeat(20)}*b`)(`/${'a'.repeat(5_000)}b`)).toBe(true)
  })

  test('agree with a brute-force matcher for any ASCII character', async () => {
    type Unit = '*' | { readonly glob: string; readonly fits: (char: string) => boolean }
    const any: Unit = { glob: '?', fits: () => true }
    const literal = (char: string): Unit => ({
      glob: /[*?[\\]/.test(char) ? `\\${char}` : char,
      fits: (c) => c === char,
    })
    const escaped = (char: string): Unit => ({ glob: `\\${char}`, fits: (c) => c === char })
    const among = (char: string): Unit => ({ glob: `[a\\${char}]`, fits: (c) => 'a'.includes(c) || c === char })
    const beside = (char: string): Unit => ({ glob: `[^\\${char}]`, fits: (c) => c !== char })
    const from = (char: string): Unit => ({ glob: `[\\${char}-z]`, fits: (c) => char <= c && c <= 'z' })
    const slow = (units: readonly Unit[], text: string): boolean => {
      const [unit, ...rest] = units
      if (unit === undefined) return text === ''
      const [char, ...others] = text
      if (unit === '*') return slow(rest, text) || (char !== undefined && char !== '/' && slow(units, others.join('')))
      if (char === undefined) return false
      const isSlash = char === '/' && unit.glob !== '/' && unit.glob !== '\\/'
      return !isSlash && unit.fits(char) && slow(rest, others.join(''))
    }
    const anyChar = fc.integer({ min: 0x20, max: 0x7e }).map((code) => String.fromCharCode(code))
    const world = anyChar.chain((odd) => {
      const char = fc.constantFrom('a', 'b', '/', odd)
      const unit = fc.oneof(
        { weight: 4, arbitrary: fc.constantFrom<Unit>('*', any) },
        { weight: 6, arbitrary: char.map(literal) },
        ...[escaped, among, beside, from].map((make) => ({ weight: 1, arbitrary: char.map(make) })),
      )
      return fc.record({ units: fc.array(unit, { maxLength: 8 }), chars: fc.array(char, { maxLength: 8 }) })
    })
    await fc.assert(
      fc.property(world, ({ units, chars }) => {
        const pattern = units.map((unit) => (unit === '*' ? unit : unit.glob)).join('')
        expect(compileGlob(pattern)(chars.join(''))).toBe(slow(units, chars.join('')))
      }),
      { numRuns: cases(5_000) },
    )
  })

  test('match every ASCII character literally, and compare ranges by code point', () => {
    for (let code = 0x21; code <= 0x7e; code += 1) {
      const char = String.fromCharCode(code)
      const pattern = /[*?[\\]/.test(char) ? `\\${char}` : char
      expect(compileGlob(`/services/my${pattern}app/*`)(`/services/my${char}app/x`), char).toBe(true)
      expect(compileGlob(`/my${pattern}app`)('/my0app'), char).toBe(char === '0')
    }
    expect(compileGlob('[\u{ff00}-\u{1f600}]')('\u{1f5ff}')).toBe(true)
    expect(compileGlob('[\u{1f600}-\u{ff00}]')('\u{1f5ff}')).toBe(false)
  })

  test("cleanPath() and baseOf() behave like Go's path.Clean and path.Base", () => {
    expect(['', '/', '//a/./b/../c/', '../x', '/..'].map(cleanPath)).toEqual(['.', '/', '/a/c', '../x', '/'])
    expect(['', '/', '/a/b/'].map(baseOf)).toEqual(['.', '/', 'b'])
  })
})

describe('runCommand()', () => {
  test('returns the exit status and a bounded tail of the output', async () => {
    expect(await runCommand('echo out; echo err >&2; exit 3', 10_000)).toEqual({
      ok: false,
      exitDescription: 'ended with status 3',
      output: 'out\nerr',
    })
    const { ok, output } = await runCommand('yes | head -c 1000000; echo last', 10_000)
    expect([ok, output.length <= 16 * 1024, output.endsWith('last')]).toEqual([true, true, true])
  })

  test('returns when the command exits, even if it left a background process', async () => {
    const { ok, output } = await runCommand('sleep 60 & echo $!', 10_000)
    expect(ok).toBe(true)
    process.kill(Number(output))
  })
})

describe('a reload', () => {
  const rule = { command: undefined, signal: undefined, pidFile: undefined, container: undefined }
  const ports = { notifyChild: undefined, env: {} }

  test('signals the process in the PID file, and rejects an invalid PID', async () => {
    const folder = await scratchDir()
    const child: ChildProcess = spawn('sleep', ['60'])
    onTestFinished(() => void child.kill('SIGKILL'))
    const pidFile = join(folder, 'pid')
    await writeFile(pidFile, `${child.pid}\n`)
    const ended = once(child, 'exit')
    await signalReaders({ ...rule, pidFile, signal: 'SIGTERM' }, ports)
    expect(await ended).toEqual([null, 'SIGTERM'])
    for (const text of ['-1', '0', 'x', '']) {
      await writeFile(pidFile, text)
      await expect(signalReaders({ ...rule, pidFile }, ports), text).rejects.toMatchObject({
        code: 'MUSTER_RENDER_RELOAD',
      })
    }
  })

  test('signals a container over TLS when DOCKER_TLS_VERIFY is set', async () => {
    const folder = await scratchDir()
    const authority = new TestAuthority('engine')
    const { cert, key } = authority.issue({ cn: 'render' })
    const files = { ca: authority.cert, cert, key }
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, `${name}.pem`), text)
    const clients: string[] = []
    await using server = createSecureServer({ ...files, requestCert: true }, ({ socket }, response) => {
      clients.push(socket.getPeerCertificate().subject.CN)
      response.writeHead(204).end()
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const env = {
      DOCKER_HOST: `tcp://127.0.0.1:${server.address().port}`,
      DOCKER_TLS_VERIFY: '1',
      DOCKER_CERT_PATH: folder,
    }
    await signalReaders({ ...rule, container: 'web' }, { ...ports, env })
    expect(clients).toEqual(['render'])
  })

  test("signals a container through the engine's socket, and reports the engine's errors", async () => {
    const socket = join(await scratchDir(), 'engine.sock')
    const asked: string[] = []
    const server = createServer((request, response) => {
      asked.push(`${request.method} ${request.url}`)
      response.writeHead(asked.length === 1 ? 204 : 404).end('{"message":"No such container: gone"}')
    })
    await new Promise<void>((done) => server.listen(socket, done))
    onTestFinished(() => void server.close())
    const engine = { ...ports, env: { DOCKER_HOST: `unix://${socket}` } }
    await signalReaders({ ...rule, container: 'my web' }, engine)
    expect(asked).toEqual(['POST /containers/my%20web/kill?signal=SIGHUP'])
    const far = { ...ports, env: { DOCKER_HOST: 'ssh://far' } }
    await expect(signalReaders({ ...rule, container: 'web' }, far)).rejects.toThrow(
      '"ssh://far" is not the address of a container engine: expected unix:///PATH or tcp://HOST:PORT',
    )
    await expect(signalReaders({ ...rule, container: 'gone' }, engine)).rejects.toThrow(
      'cannot signal the container gone: the container engine answered 404: {"message":"No such container: gone"}',
    )
  })
})

describe('environment variables from keys', () => {
  test('are named after the key without its prefix, with invalid characters replaced', () => {
    const rules = { prefix: '/app', upcase: true }
    const names = ['/app/db/url', '/app/a-b.c', '/app/9x', '/app/é', '/app'].map((key) => variableName(key, rules))
    expect(names).toEqual(['DB_URL', 'A_B_C', '_9X', '_', 'APP'])
    expect(variableName('/x/y', { prefix: '/', upcase: false })).toBe('x_y')
  })

  test('take the value from the later prefix on a clash, and keep all other variables', () => {
    const layer = (prefix: string, ...keys: string[]) =>
      environmentOf(new Map(keys.map((key) => [`${prefix}/${key}`, prefix])), { prefix, upcase: false })
    const merged = mergeEnvironments([layer('/defaults', 'a/b', '__proto__'), layer('/app', 'a_b')])
    expect(JSON.stringify(merged)).toBe('{"__proto__":"/defaults","a_b":"/app"}')
  })

  test.each([
    [Object.entries({ '/a_b': '1', '/a/b': '2' }), '/a/b and /a_b both give A_B'],
    [Object.entries({ '/a': '1', '/A': '2' }), '/A and /a both give A'],
    [[['/_muster_shape', LACKS_HIDDEN_KEYS]], 'than one stream can follow'],
    [[['/a', 'x\0y']], /zero byte/],
    [[['/a', 'x'.repeat(128 * 1024)]], /more than 131071$/],
    [Array.from({ length: 11 }, (_, at) => [`/a${at}`, 'x'.repeat(100_000)]), /more than 1048576 bytes$/],
  ])('are rejected if names collide or a process could not receive them', (entries, message) => {
    const values = new Map(entries as [string, string][])
    expect(() => environmentOf(values, { prefix: '/', upcase: true })).toThrow(message)
  })
})

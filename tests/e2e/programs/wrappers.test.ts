/** Tests who gets a signal, for every command, wrapper and system. It needs root, for `su` and to hide /proc. */
import { expect, test } from 'vitest'
import { clusterOfFile } from '../../support/cluster.ts'
import { SEED, sized } from '../../support/search.ts'
import { COMMANDS, SERVER, SYSTEMS, startWrapped, WRAPPERS } from '../../support/wrapped-programs.ts'

const cluster = clusterOfFile({ members: 1 })
const start = (command, wrapper, options?) => startWrapped(cluster().urls[0], command, wrapper, options)
const forEachCommand = (run) => Promise.all(COMMANDS.map(run))

const ALL_ROWS = Object.keys(WRAPPERS).flatMap((wrapper) =>
  ['TERM', 'INT'].flatMap((signal) => Object.keys(SYSTEMS).map((system) => ({ wrapper, signal, system }))),
)
/** Five and six have no common factor, so the share has every wrapper, and every pair of signal and system. */
const ROWS = ALL_ROWS.filter((_row, at) => sized((at + SEED) % 5 === 0, true))

test.for(ROWS)(
  `the server gets $signal once and finishes, behind the wrapper $wrapper, with $system (seed ${SEED})`,
  async ({ wrapper, signal, system }) => {
    // If its child cannot be found, su has to be signalled. It always sends TERM.
    const expected = wrapper === 'su' && system === 'neither' ? 'TERM' : signal
    const seen = await forEachCommand(async (command) => {
      const { child, events } = await start(command, WRAPPERS[wrapper], { signal, system })
      process.kill(child.pid, `SIG${signal}`)
      await child.exited
      return [command, events()]
    })
    expect(seen).toEqual(COMMANDS.map((command) => [command, `got ${expected}, finished`]))
  },
)

test.for([
  ['translates the signal', `trap 'kill -QUIT $!; wait' TERM; ${SERVER} & wait`, 'got QUIT'],
  ['runs a slow stop command', `trap 'sleep 1.5; kill -QUIT $!; wait' TERM; ${SERVER} & wait`, 'got QUIT'],
  ['waits in a loop', `${SERVER} & pid=$!; trap 'kill -QUIT $pid; exit' TERM; while :; do sleep 9; done`, 'got QUIT'],
  ['forwards late and ends', `trap 'sleep 1.5; kill $!' TERM; ${SERVER} & wait`, 'got TERM'],
  ['tidies up slowly and ends', `trap 'sleep 1.5' TERM; ${SERVER} & wait`, 'got TERM'],
  ['exits without forwarding', `trap exit TERM; ${SERVER} & wait`, 'got TERM'],
  ['restarts its server', `while :; do ${SERVER}; done`, 'got TERM'],
  ['forwards to npm', "trap 'kill $!; wait' TERM; npm start --silent & wait", 'got TERM'],
  ['runs su', `su --shell /bin/sh root --command "${SERVER}; true"; true`, 'got TERM'],
  ['uses job control', `set -m; ${SERVER} & wait`, 'got TERM'],
])('the server gets one signal behind a script that %s', async ([, text, expected]) => {
  const { child, events } = await start('env', { script: `#!/bin/bash\n${text}` })
  process.kill(child.pid, 'SIGTERM')
  await child.exited
  expect(events()).toBe(`${expected}, finished`)
})

test.for([
  ['program', ''],
  ['all', 'got TERM, finished'],
])('--signal-scope %s decides for a wrapper that muster does not know', async ([scope, expected]) => {
  const wrapper = `import signal, subprocess, sys; signal.signal(15, lambda *_: 0); subprocess.run(sys.argv[1:])`
  const flags = `--signal-scope ${scope} --kill-timeout ${expected === '' ? '500ms' : '1m'}`
  const { child, events } = await start('env', { command: `python3 -c '${wrapper}' ${SERVER}` }, { flags })
  process.kill(child.pid, 'SIGTERM')
  await child.exited
  expect(events()).toBe(expected)
})

test.for([
  ...Object.keys(SYSTEMS).flatMap((system) => [
    ['plain', system],
    ['gunicorn', system],
  ]),
  ['tidies up', '/proc'],
  ['npm start', '/proc'],
  ['npm start', 'ps'],
])('a reload reaches the server and kills nothing, behind the wrapper %s, with %s', async ([wrapper, system]) => {
  const { child, set, events } = await start('env', WRAPPERS[wrapper], { system, flags: '--signal HUP' })
  for (const value of ['two', 'three']) {
    const before = events()
    await set(value)
    await expect.poll(events).not.toBe(before)
  }
  process.kill(child.pid, 'SIGTERM')
  await child.exited
  expect(events()).toBe('got HUP, got HUP, got TERM, finished')
})

// `exited` waits for every process that shares the output.
test.for([
  ['plain', '/proc'],
  ['plain', 'neither'],
  ['su', '/proc'],
])('nothing outlives a killed muster, behind the wrapper %s, with %s', async ([wrapper, system]) => {
  await forEachCommand(async (command) => {
    const { child } = await start(command, WRAPPERS[wrapper], { system })
    child.kill('SIGKILL')
    expect((await child.exited).signal).toBe('SIGKILL')
  })
})

test.for(['/proc', 'neither'])('the server is stopped when its script is killed, with %s', async (system) => {
  await forEachCommand(async (command) => {
    const { child, parent, events } = await start(command, WRAPPERS.plain, { system })
    process.kill(parent, 'SIGKILL')
    expect((await child.exited).code).toBe(137)
    expect(events()).toMatch(/^got TERM(, finished)?$/)
  })
})

test('a repeated TERM is ignored, and a repeated INT kills the program', async () => {
  await forEachCommand(async (command) => {
    const script = `#!/bin/sh\ntrap 'echo got TERM' TERM; echo serving 0 0; while :; do sleep 0.1; done`
    const { child, events } = await start(command, { script }, { flags: '--signal-scope program' })
    process.kill(child.pid, 'SIGTERM')
    await expect.poll(events).toBe('got TERM')
    process.kill(child.pid, 'SIGTERM')
    process.kill(child.pid, 'SIGINT')
    expect([(await child.exited).code, events()]).toEqual([137, 'got TERM'])
  })
})

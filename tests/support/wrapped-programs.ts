/** Starts `draining-server.cjs` under each command that runs a program, behind each kind of wrapper, on systems with and without /proc. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { onTestFailed } from 'vitest'
import { type Child, NODE } from './child.ts'
import { quoted } from './commands.ts'
import { confd } from './confdir.ts'
import { freePort } from './free-port.ts'
import { openShell } from './page-shell.ts'

export const SERVER = quoted(NODE, join(import.meta.dirname, 'draining-server.cjs'))
export const COMMANDS = ['run', 'register', 'env', 'render', 'lock'] as const

/** The text of `./start`, or the command itself. `$SIGNAL` is the name of the stop signal. */
export const WRAPPERS = {
  none: { command: SERVER },
  exec: { script: `#!/bin/sh\nexec ${SERVER}` },
  plain: { script: `#!/bin/sh\n${SERVER}\ntrue` },
  'forwards and waits': { script: `#!/bin/bash\ntrap 'sleep 0.1; kill -$SIGNAL $!; wait' $SIGNAL\n${SERVER} &\nwait` },
  'forwards and ends': { script: `#!/bin/sh\ntrap 'kill -$SIGNAL $!' $SIGNAL\n${SERVER} &\nwait` },
  'tidies up': { script: `#!/bin/bash\ntrap 'rm -f pid' EXIT $SIGNAL\n${SERVER}` },
  'npm start': { command: 'npm start --silent' },
  su: { command: `su --shell /bin/sh nobody --command 'exec /usr/bin/python3 -c "$PYTHON_SERVER"'` },
  gunicorn: { command: 'gunicorn --config hooks.py --bind 127.0.0.1:$PORT hooks:app' },
}

/** Prints what `draining-server.cjs` prints. Its exit hook stands for the slow request. */
const GUNICORN_HOOKS = `import os, signal, time
from gunicorn.arbiter import Arbiter
def say(text): os.write(1, f"{text}\\n".encode())
def on_signal(self, number, frame, handle=Arbiter.signal):
    say("got " + signal.Signals(number).name[3:])
    handle(self, number, frame)
Arbiter.signal = on_signal
def post_worker_init(worker): say(f"serving {os.getppid()} {os.getpid()}")
def on_exit(server): time.sleep(1.5); say("finished")
def app(environ, respond): respond("200 OK", []); return []
`

/** The same for the user `nobody`, who may not be able to read this repository. For root, su would not start a new session. */
const PYTHON_SERVER = `import os, signal, time
got = []
def on_signal(number, _): got.append(os.write(1, f"got {signal.Signals(number).name[3:]}\\n".encode()))
for number in signal.SIGTERM, signal.SIGINT: signal.signal(number, on_signal)
print("serving", os.getpid(), os.getppid(), flush=True)
while not got: time.sleep(0.02)
time.sleep(1.2); print("finished")
`

const HIDE_PROC = `unshare --mount sh -c 'mount -t tmpfs none /proc && exec "$@"' sh`
/** What goes before the command. With `ps`, only that program sees the processes, as on macOS. */
export const SYSTEMS = { '/proc': '', ps: `env PATH="$PWD/with-ps:$PATH" ${HIDE_PROC}`, neither: HIDE_PROC }
const PS = `#!/bin/sh\nexec unshare --mount sh -c 'umount /proc && exec /bin/ps "$@"' sh "$@"\n`

let count = 0

/** Prepares a folder. @returns its shell, and the line that runs the wrapper under the command. */
export async function prepareWrapped(url: string, command: string, wrapper, { signal = 'TERM', flags = '' } = {}) {
  const [name, port] = [`wrapped-${++count}`, await freePort()]
  const env = { MUSTER_ENDPOINTS: url, PORT: String(port), SIGNAL: signal, PYTHON_SERVER }
  const shell = await openShell(env)
  const write = (file: string, text: string) => writeFile(join(shell.folder, file), text, { mode: 0o755 })
  await shell.run('mkdir with-ps')
  await write('with-ps/ps', PS)
  await write('start', wrapper.script ?? '')
  await write('hooks.py', GUNICORN_HOOKS)
  await write('package.json', JSON.stringify({ scripts: { start: SERVER } }))
  const set = (value: string) => fetch(`${url}/v2/keys/config/${name}/value?value=${value}`, { method: 'PUT' })
  await set('one')
  const address = `${name} --host 127.0.0.1 --port ${port} --linger 0s`
  const words = {
    run: `run ${address} --kill-signal ${signal} --wait 10ms --check-interval 50ms`,
    register: `register ${address}`,
    env: `env /config/${name} --kill-signal ${signal} --wait 10ms`,
    render: `render --confdir ${await confd(`/config/${name}`, '{{getv "/value"}}')} --kill-signal ${signal}`,
    lock: `lock ${name}`,
  }[command]
  const start = (line: string): Child => {
    const child = shell.start(`exec ${line}`)
    onTestFailed(() => console.error(`--- ${line}\n${child.stdout}${child.stderr.slice(-2000)}`))
    return child
  }
  return { ...shell, start, name, port, set, line: `muster ${words} ${flags} -- ${wrapper.command ?? './start'}` }
}

/** Resolves when the server listens. */
export async function startWrapped(url: string, command: string, wrapper, options = {}) {
  const rig = await prepareWrapped(url, command, wrapper, options)
  const child = rig.start(`${SYSTEMS[options.system ?? '/proc']} ${rig.line}`)
  const [, server, parent] = (await child.untilOutput(/^serving (\d+) (\d+)/m)).map(Number)
  return { ...rig, child, server, parent, events: () => eventsIn(child.stdout) }
}

export function eventsIn(output: string): string {
  return (output.match(/got \w+|finished/g) ?? []).join(', ')
}

/**
 * Finds and runs the curl commands of an API documentation page, and converts their responses to the form that the page shows.
 *
 * Ids, addresses, times and measurements may differ between the page and a run. Contains no assertions.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from './eventually.ts'
import { freePort } from './free-port.ts'
import { scratchDir, startChild } from './scratch.ts'

/** An `sh` block with the block after it, or a row of a table that has a curl line and its answer. */
export interface Example {
  readonly commands: string
  /** Empty: the page shows no answer, so there must be none. */
  readonly shown: string
  /** Its text on the page. */
  readonly source: string
  /** That text with another answer. */
  showing(answer: string): string
}

/** One request that was made, and its answer. */
export interface Exchange {
  readonly method: string
  readonly url: URL
  /** What was given to `-d` and `--data-urlencode`. */
  readonly sent: readonly string[]
  readonly status: number
  readonly headers: Headers
  readonly body: string
}

const BLOCK = /^```sh\n(?<commands>[^`]*)\n```(?:\n\n```(?:json|output)\n(?<shown>[^`]*)\n```)?/
const ROW = /\| `(?<line>curl [^`]*)` \| (?:`(?<cell>[^`]*)`|empty) \|$/
const WIDTH = 110

/** In the order of the page. */
export function examplesOf(page: string): readonly Example[] {
  return [...page.matchAll(new RegExp(`${BLOCK.source}|${ROW.source}`, 'gm'))].map(({ 0: source, groups = {} }) => {
    const { commands = '', shown = '', line, cell = '' } = groups
    if (line !== undefined) {
      return { commands: line, shown: cell, source, showing: (answer) => `| \`${line}\` | \`${answer}\` |` }
    }
    const showing = (answer: string): string => {
      const block = answer.startsWith('{') ? `json\n${answer.split('\n').map(wrapped).join('\n')}` : `output\n${answer}`
      return `\`\`\`sh\n${commands}\n\`\`\`\n\n\`\`\`${block}\n\`\`\``
    }
    return { commands, shown, source, showing }
  })
}

/** A line of JSON, broken where it is too long. */
function wrapped(line: string): string {
  const wrap = (value: unknown, indent: string, name: string): string => {
    const flat = `${indent}${name}${JSON.stringify(value)}`
    if (flat.length <= WIDTH || typeof value !== 'object' || value === null) return flat
    const isList = Array.isArray(value)
    const lines: string[] = []
    for (const [key, each] of Object.entries(value)) {
      const part = wrap(each, `${indent}  `, isList ? '' : `"${key}":`)
      const joined = `${lines.at(-1)},${part.trim()}`
      if (/^[^{\n]*$/.test(joined) && lines.length > 0 && joined.length <= WIDTH) lines[lines.length - 1] = joined
      else lines.push(part)
    }
    return `${indent}${name}${isList ? '[' : '{'}\n${lines.join(',\n')}\n${indent}${isList ? ']' : '}'}`
  }
  return wrap(JSON.parse(line), '', '')
}

/** Fields that a member measures, that depend on when it was asked, or that the test sets. */
const MEASURED = [
  ...['raftIndex', 'lastIndex(?=":\\d+,"version)', 'dataBytes', 'diskBytes', 'diskFreeBytes', 'seconds'],
  ...['wallMs', 'leaderSinceMs', 'heardMs', 'startMs', 'fromMs', 'uptime', 'version', 'digest', 'watchers'],
  'electionMs',
]

/** An answer without its line breaks, and without what differs from run to run. */
export function comparable(answer: string): string {
  return (answer.startsWith('{') ? answer.replace(/\n */g, '') : answer)
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME')
    .replace(/"founding":"[0-9a-f]{24}"/, '"founding"')
    .replace(/^(Date|X-Raft-Index|X-Muster-Founding): .*/gm, '$1')
    .replace(/"now":\{[^}]*\}/g, (sample) => sample.replace(/:[\d.e-]+|:null/g, ''))
    .replace(new RegExp(`"(${MEASURED.join('|')})":("[^"]*"|\\d+|null)`, 'g'), '"$1"')
    .replace(/"ttl":(\d+)/g, (_, seconds: string) => `"ttl":${Math.ceil(Number(seconds) / 100)}00`)
}

/** The ids that pages show, in the order in which they first appear. */
const PAGE_IDS = ['7e27652122e8b2ae', 'c41f09d35a7b6e82', '91bc3c398fb3c146', '5d2a8f60e1c7b394']
/** Keeps the arguments, head and body of each request in files that are numbered from 0. */
const RECORDING_CURL = `curl() {
  local at=0
  while [ -e $at.args ]; do at=$((at + 1)); done
  printf '%s\\0' "$@" >$at.args
  command curl --silent --show-error --noproxy '*' --verbose "$@" 2>$at.log | tee $at.body
}`

/** Somebody who types the lines of one page. */
export class PageReader {
  readonly exchanges: Exchange[] = []
  /** What the page says, by what stands for it in this run. */
  readonly #onPage = new Map<string, string>()
  #ids = 0

  /** @param peerUrl Of the member, which the page has at port 2380. */
  constructor(peerUrl: string) {
    this.#onPage.set(peerUrl, 'http://127.0.0.1:2380')
  }

  /** Runs an example against the member at `url`. @returns what it prints, in the terms of the page. */
  async run({ commands, shown }: Example, url: string): Promise<string> {
    // A member connects to whoever is added, so other members have to be on this machine.
    for (const [peer] of commands.matchAll(/http:\/\/10\.0\.0\.\d+:2380/g)) {
      this.#onPage.set(`http://127.0.0.1:${await freePort()}`, peer)
    }
    let mapped = commands.replaceAll('http://127.0.0.1:2379', url)
    for (const [real, onPage] of this.#onPage) mapped = mapped.replaceAll(onPage, real)
    const folder = await scratchDir()
    const script = `${RECORDING_CURL}\n${mapped}`
    const shell = startChild('bash', ['-e', '-o', 'pipefail', '-c', script], { cwd: folder, group: true })
    if (commands.startsWith('curl -N ')) {
      const count = Math.max(1, shown.match(/"action"/g)?.length ?? 0)
      await eventually(`${count} events`, async () => {
        const body = existsSync(join(folder, '0.body')) ? readFileSync(join(folder, '0.body'), 'utf8') : ''
        return body.split('"action"').length > count && body.endsWith('\n') && body === shell.stdout
      })
      await shell.end()
    } else if ((await shell.exited).code !== 0) throw new Error(`"${commands}" failed: ${shell.stdout}${shell.stderr}`)
    const requests = readdirSync(folder).filter((name) => name.endsWith('.args'))
    this.exchanges.push(...requests.map((_, at) => exchangeIn(join(folder, `${at}`))))
    // A stream may begin with a line without events, if its past is read after the head was sent.
    const printed = shell.stdout.replace(/^\{"index":\d+,"events":\[\]\}\n/gm, '')
    return this.#inPageTerms(printed.replaceAll(url, 'http://127.0.0.1:2379').replaceAll('\r', '').trim())
  }

  #inPageTerms(text: string): string {
    for (const [id] of text.matchAll(/(?<="|Cluster-Id: )[0-9a-f]{8,16}(?="|$)/gm)) {
      if (!this.#onPage.has(id)) this.#onPage.set(id, PAGE_IDS[this.#ids++] ?? id)
    }
    const shown = text.replace(/muster_[0-9a-f]{48}/, 'muster_…')
    return [...this.#onPage].reduce((changed, [real, onPage]) => changed.replaceAll(real, onPage), shown)
  }
}

function exchangeIn(stem: string): Exchange {
  const args = readFileSync(`${stem}.args`, 'utf8').split('\0')
  const log = readFileSync(`${stem}.log`, 'utf8')
  const headers = new Headers()
  for (const [, name = '', value = ''] of log.matchAll(/^< ([\w-]+): (.*)/gm)) headers.append(name, value)
  return {
    method: /^> (\w+) \//m.exec(log)?.[1] ?? '',
    url: new URL(args.find((arg) => arg.startsWith('http://')) ?? ''),
    sent: args.filter((_, at) => ['-d', '--data-urlencode'].includes(args[at - 1] ?? '')),
    status: Number(/^< HTTP\/1\.1 (\d+)/m.exec(log)?.[1]),
    headers,
    body: readFileSync(`${stem}.body`, 'utf8').replace(/^HTTP\/1\.1 .*?\r\n\r\n/s, ''),
  }
}

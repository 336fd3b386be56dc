/** Checks that the files of the monitoring example are valid for Prometheus and Compose, and match the docs. */
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '../support/child.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { alerts, dashboards, EXAMPLE } from './queries.ts'

const PAGE = readFileSync(join(ROOT, 'docs', 'monitoring.md'), 'utf8')

/** What a command says, when it ends well. */
async function run(command: string, ...args: readonly string[]): Promise<string> {
  const child = startChild(command, args, { cwd: EXAMPLE })
  const { code } = await child.exited
  expect(code, child.stdout + child.stderr).toBe(0)
  return child.stdout
}

test('each alert fires when it should, and only then', async () => {
  await run('promtool', 'test', 'rules', 'alerts.test.yaml')
  const { tests } = parse(readFileSync(join(EXAMPLE, 'alerts.test.yaml'), 'utf8')) as {
    readonly tests: readonly {
      readonly alert_rule_test: readonly { readonly alertname: string; readonly exp_alerts: readonly unknown[] }[]
    }[]
  }
  const cases = tests.flatMap(({ alert_rule_test }) => alert_rule_test)
  const tried = (fires: boolean): ReadonlySet<string> => {
    return new Set(cases.filter(({ exp_alerts }) => exp_alerts.length > 0 === fires).map(({ alertname }) => alertname))
  }
  const names = new Set(alerts().map(({ alert }) => alert))
  expect(tried(true), 'a case in which it fires').toEqual(names)
  expect(tried(false), 'a case in which it does not').toEqual(names)
})

test('each alert links to its own runbook section in docs/monitoring.md', () => {
  for (const { alert, annotations } of alerts()) {
    expect(annotations.runbook).toBe(`docs/monitoring.md#${alert.toLowerCase()}`)
    expect(PAGE).toContain(`\n### ${alert}\n`)
  }
  const explained = [...PAGE.matchAll(/^### (Muster\w+)$/gm)].map(([, name]) => name)
  expect(explained.toSorted()).toEqual(
    alerts()
      .map(({ alert }) => alert)
      .sort(),
  )
})

test('promtool accepts the Prometheus configurations in the example and in docs/monitoring.md', async () => {
  await run('promtool', 'check', 'config', 'prometheus.yaml')
  const folder = await scratchDir()
  const blocks = [...PAGE.matchAll(/^```yaml\n(scrape_configs:[\s\S]*?)^```$/gm)].map(([, text = '']) => text)
  expect(blocks.length).toBeGreaterThan(1)
  for (const [at, block] of blocks.entries()) {
    const file = join(folder, `${at}.yaml`)
    await writeFile(file, block)
    await run('promtool', 'check', 'config', '--syntax-only', file)
  }
})

test('the Compose files are valid, and every mounted path exists', async () => {
  const { services } = parse(await run('docker-compose', 'config'), { merge: true }) as {
    readonly services: Readonly<Record<string, unknown>>
  }
  expect(Object.keys(services).sort()).toEqual(['backup', 'grafana', 'm1', 'm2', 'm3', 'prometheus', 'web'].sort())
  await run('docker-compose', '--file', 'compose.yaml', '--file', 'cadvisor.yaml', 'config', '--quiet')
  const text = readFileSync(join(EXAMPLE, 'compose.yaml'), 'utf8')
  for (const [, path = ''] of text.matchAll(/^ +- \.\/(\S+?):/gm)) {
    await run('test', '-e', path)
  }
})

test('every panel has a description, and dashboard UIDs are unique', () => {
  const all = dashboards()
  expect(new Set(all.map(({ uid }) => uid)).size).toBe(all.length)
  const silent = all
    .flatMap(({ panels }) => panels)
    .filter(({ type, description = '' }) => type !== 'row' && !description)
  expect(silent.map(({ title }) => title)).toEqual([])
})

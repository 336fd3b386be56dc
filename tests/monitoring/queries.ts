/**
 * Extracts the Prometheus queries from the dashboards and alert rules of the monitoring example, and substitutes the Grafana variables. The
 * caller runs the queries.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { ROOT } from '../support/child.ts'

export const EXAMPLE = join(ROOT, 'examples', 'monitoring')
const DASHBOARDS = join(EXAMPLE, 'grafana', 'dashboards')

export interface Query {
  /** Where it stands, for the message of a failure. */
  readonly of: string
  readonly expr: string
}

export interface Panel {
  readonly title: string
  readonly type: string
  readonly description?: string
  readonly targets?: readonly { readonly expr: string }[]
}

export interface Dashboard {
  readonly uid: string
  readonly title: string
  readonly panels: readonly Panel[]
}

export interface Alert {
  readonly alert: string
  readonly expr: string
  readonly annotations: { readonly summary: string; readonly runbook: string }
}

export function dashboards(): readonly Dashboard[] {
  return readdirSync(DASHBOARDS).map((name) => JSON.parse(readFileSync(join(DASHBOARDS, name), 'utf8')) as Dashboard)
}

export function alerts(): readonly Alert[] {
  const { groups } = parse(readFileSync(join(EXAMPLE, 'alerts.yaml'), 'utf8')) as {
    readonly groups: readonly { readonly rules: readonly Alert[] }[]
  }
  return groups.flatMap(({ rules }) => rules)
}

/** Of every panel, as Grafana sends them. @param window what it takes for `$__rate_interval` */
export function panelQueries(window: string): readonly Query[] {
  return dashboards().flatMap(({ title, panels }) => {
    return panels.flatMap((panel) => {
      return (panel.targets ?? []).map(({ expr }) => ({
        of: `${title} / ${panel.title}`,
        expr: expr.replaceAll('$__rate_interval', window).replaceAll('$job', 'muster'),
      }))
    })
  })
}

/** What each alert looks at. The alert itself has no answer while all is well. */
export function alertSelectors(): readonly Query[] {
  return alerts().flatMap(({ alert, expr }) => {
    const selectors = new Set(expr.match(/\b(?:(?:etcd|muster)_\w+|up)\{[^}]*\}/g))
    return [...selectors].map((selector) => ({ of: alert, expr: selector }))
  })
}

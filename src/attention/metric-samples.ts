/** Reads the series of one metric from Prometheus's text format. */

export interface MetricSample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

export function parseMetric(text: string, name: string): readonly MetricSample[] {
  const lines = text.matchAll(new RegExp(`^${name}(?:\\{([^\\n]*)\\})? (\\S+)$`, 'gm'))
  return Array.from(lines, ([, labels = '', value]) => ({ labels: parseLabels(labels), value: Number(value) }))
}

function parseLabels(text: string): MetricSample['labels'] {
  const unescaped = (value = ''): string => value.replace(/\\(.)/g, (_, char) => (char === 'n' ? '\n' : char))
  const pairs = text.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)
  return Object.fromEntries(Array.from(pairs, ([, name, value]) => [name, unescaped(value)]))
}

/** Renders a template on given keys and a given budget. */
import { parseConfdTemplate, renderText } from '../../../../src/agents/render/render-text.ts'
import { RenderBudget } from '../../../../src/agents/render/template/budget.ts'

export type Keys = Readonly<Record<string, string>>

export async function render(source: string, keys: Keys = {}, budget = new RenderBudget()): Promise<string> {
  const resolver = { addresses: async () => ['10.0.0.1'], services: async () => [] }
  const settings = { env: {}, nowMs: () => 0, resolver, missingIsEmpty: false, utc: false }
  return renderText(parseConfdTemplate('t', source), new Map(Object.entries(keys)), settings, budget)
}

/** `rendered`, or the message of an error that a user may meet. Any other error is thrown. */
export async function outcomeOf(source: string, keys?: Keys, budget?: RenderBudget): Promise<string> {
  try {
    await render(source, keys, budget)
    return 'rendered'
  } catch (error) {
    if (!/^MUSTER_(TEMPLATE_|RENDER_LOOKUP)/.test((error as { code?: string }).code ?? '')) throw error
    return (error as Error).message
  }
}

export function keysOf(count: number, entryAt: (at: number) => readonly [string, string]): Keys {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => entryAt(at)))
}

export function deepJson(depth: number): string {
  return '['.repeat(depth) + ']'.repeat(depth)
}

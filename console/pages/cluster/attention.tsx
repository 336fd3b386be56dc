/**
 * The "Needs attention" list of problems with services, rollouts and tokens. It has the same items as `muster status`, each with a link to
 * its page and the commands that address it.
 */

import { buildAttentionReport } from '../../../src/attention/attention.ts'
import type { AttentionItem } from '../../../src/attention/item.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { fetchWithoutPrompt } from '../../api/http.ts'
import { isStale } from '../../parts/stale.tsx'
import { usePoll } from '../../parts/use-poll.ts'
import { hrefOf, page } from '../../state.ts'

/** Polls less often in a large system, where the reads take longer. */
export const attentionPauseMs = (tookMs: number): number => Math.min(Math.max(5_000, 20 * tookMs), 30_000)

export function AttentionList({ areMembersHealthy }: { readonly areMembersHealthy: boolean }) {
  const attention = usePoll(
    (cluster, stopped) =>
      buildAttentionReport((target, signal) => fetchWithoutPrompt(cluster, target, AbortSignal.any([signal, stopped]))),
    { pauseMs: attentionPauseMs, inputs: [areMembersHealthy] },
  )
  const { items = [], omitted = 0, unchecked = [] } = attention.value ?? {}
  const isClear = attention.value !== undefined && items.length + unchecked.length === 0
  return (
    <section class="attention" aria-label="Needs attention">
      {attention.value === undefined && <p class="quiet">Checking services, rollouts and tokens…</p>}
      {isClear && areMembersHealthy && !isStale.value && <p class="quiet">Nothing needs attention.</p>}
      {items.length > 0 && <h2>Needs attention</h2>}
      {items.map((item) => (
        <AttentionEntry key={`${item.topic} ${item.name}`} item={item} />
      ))}
      {omitted > 0 && <p>And {omitted} more. The pages Services, Rollouts and Users show all.</p>}
      {unchecked.length > 0 && <p class="quiet">Not checked: {unchecked.map(({ text }) => text).join('; ')}.</p>}
    </section>
  )
}

export function AttentionEntry({ item: { topic, name, severity, text, steps } }: { readonly item: AttentionItem }) {
  const tone = severity === 'critical' ? 'bad' : 'warn'
  return (
    <article class={`notice ${tone}`}>
      <p>
        <span class={`tag health ${tone}`}>{severity}</span> {printable(text)}
      </p>
      <ul>
        {topic === 'service' && page.value !== 'service' && (
          <li>
            <a href={hrefOf('service', name.split('/'))}>Open the service</a>
          </li>
        )}
        {topic === 'rollout' && (
          <li>
            <a href={hrefOf('rollouts', [name])}>Open the rollout</a>
          </li>
        )}
        {steps.map(({ text, command }) => (
          <li key={text}>
            <span class="quiet">{text}:</span> <code>{commandLine(command)}</code>
          </li>
        ))}
      </ul>
    </article>
  )
}

/**
 * Renders one template with one view of the keys. Shape keys, the hidden keys that record the lists, order and types of a document, are
 * visible only to the function `document`.
 *
 * It builds the table of template functions, and runs the template again after DNS lookups. It accesses neither the destination file nor
 * the store.
 */

import { isShapeKey } from '../../document/shape.ts'
import { RenderError } from './errors.ts'
import { type DocumentScope, documentFunction } from './functions/document.ts'
import { ENCODE_FUNCTIONS } from './functions/encode.ts'
import { DnsLookups, type HostEnvironment, hostFunctions } from './functions/host.ts'
import { KeyView, type ReadListener } from './functions/key-view.ts'
import { keyFunctions } from './functions/keys.ts'
import { LIST_FUNCTIONS } from './functions/lists.ts'
import { TEXT_FUNCTIONS } from './functions/text.ts'
import { RenderBudget } from './template/budget.ts'
import { BUILTINS } from './template/builtins.ts'
import { TemplateFailedError } from './template/errors.ts'
import { renderTemplate } from './template/evaluate.ts'
import type { FunctionTable } from './template/functions.ts'
import type { ParsedTemplate } from './template/nodes.ts'
import { parseTemplate } from './template/parser.ts'

/** Limits chains of DNS lookups in which each name depends on the result of the previous lookup. */
const ROUNDS_MAX = 10
const PURE_FUNCTIONS = new Map([...BUILTINS, ...TEXT_FUNCTIONS, ...LIST_FUNCTIONS, ...ENCODE_FUNCTIONS])

export interface RenderTextOptions extends HostEnvironment {
  /** A missing key has an empty value, instead of being an error. */
  readonly missingIsEmpty: boolean
  /** The keys that the template function `document` may use. */
  readonly scope?: DocumentScope
  readonly onRead?: ReadListener
}

/** Parses a template that may call confd's functions. @param file The template's name in error messages. @throws TemplateSyntaxError */
export function parseConfdTemplate(file: string, source: string): ParsedTemplate {
  return parseTemplate(file, source, (name) => ALL_FUNCTIONS.get(name) !== undefined)
}

/** Renders a template. @throws TemplateFailedError; RenderError if a DNS lookup fails. */
export async function renderText(
  template: ParsedTemplate,
  values: ReadonlyMap<string, string>,
  settings: RenderTextOptions,
  budget = new RenderBudget(),
): Promise<string> {
  const lookups = new DnsLookups(settings.resolver)
  const view = new KeyView(
    [...values.keys()].some(isShapeKey) ? new Map([...values].filter(([key]) => !isShapeKey(key))) : values,
    settings.onRead,
  )
  for (let round = 1; ; round += 1) {
    try {
      const text = renderTemplate(template, createFunctionTable(values, view, settings, lookups), null, budget)
      if (!lookups.hasPending) return text
    } catch (error) {
      // The failure may be caused by the empty list that a pending lookup returned.
      if (!(error instanceof TemplateFailedError) || !lookups.hasPending) throw error
    }
    if (round >= ROUNDS_MAX)
      throw new RenderError(
        'MUSTER_RENDER_LOOKUP',
        `the template's look-ups depend on each other more than ${ROUNDS_MAX} deep`,
      )
    await lookups.resolvePending()
    budget.freeAll()
  }
}

function createFunctionTable(
  values: ReadonlyMap<string, string>,
  view: KeyView,
  settings: RenderTextOptions,
  lookups: DnsLookups,
): FunctionTable {
  const hostFns = hostFunctions(settings, lookups)
  const keyFns = keyFunctions(view, settings.missingIsEmpty)
  const document = documentFunction(values, settings.scope, settings.missingIsEmpty, settings.onRead)
  return {
    get: (name) =>
      PURE_FUNCTIONS.get(name) ?? (name === 'document' ? document : (keyFns.get(name) ?? hostFns.get(name))),
  }
}

const EMPTY_RESOLVER = { addresses: () => Promise.resolve([]), services: () => Promise.resolve([]) }
/** Used only to test whether a function exists. */
const ALL_FUNCTIONS = createFunctionTable(
  new Map(),
  new KeyView(new Map()),
  { env: {}, nowMs: () => 0, resolver: EMPTY_RESOLVER, missingIsEmpty: false, utc: true },
  new DnsLookups(EMPTY_RESOLVER),
)

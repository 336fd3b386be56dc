/**
 * One template and one view of the keys become one text.
 *
 * Owns: the table of functions, running a template again when names had to be asked for. Leaves to others: files, the store.
 */

import { isShapeKey } from '../../document/shape.ts'
import { RenderError } from './errors.ts'
import { type DocumentScope, documentFunction } from './functions/document.ts'
import { ENCODE_FUNCTIONS } from './functions/encode.ts'
import { KeyView } from './functions/key-view.ts'
import { keyFunctions } from './functions/keys.ts'
import { LIST_FUNCTIONS } from './functions/lists.ts'
import { Names, type Surroundings, surroundingFunctions } from './functions/surroundings.ts'
import { TEXT_FUNCTIONS } from './functions/text.ts'
import { Budget } from './template/budget.ts'
import { BUILTINS } from './template/builtins.ts'
import { TemplateFailedError } from './template/errors.ts'
import { renderTemplate } from './template/evaluate.ts'
import type { FunctionTable } from './template/functions.ts'
import type { ParsedTemplate } from './template/nodes.ts'
import { parseTemplate } from './template/parser.ts'

/** A template that asks for a name that it learned by asking for a name, and so on. */
const ROUNDS_MAX = 10
const PURE_FUNCTIONS = new Map([...BUILTINS, ...TEXT_FUNCTIONS, ...LIST_FUNCTIONS, ...ENCODE_FUNCTIONS])

export interface RenderSettings extends Surroundings {
  /** A key that is not there has an empty value, instead of being an error. */
  readonly missingIsEmpty: boolean
  readonly scope?: DocumentScope
}

/** Parses a template that may call confd's functions. @param file Its name in messages. @throws TemplateSyntaxError */
export function parseConfdTemplate(file: string, source: string): ParsedTemplate {
  return parseTemplate(file, source, (name) => ALL_FUNCTIONS.get(name) !== undefined)
}

/** Renders it. @throws TemplateFailedError; RenderError when names cannot be looked up. */
export async function renderText(
  template: ParsedTemplate,
  values: ReadonlyMap<string, string>,
  settings: RenderSettings,
  budget = new Budget(),
): Promise<string> {
  const names = new Names(settings.resolver)
  const view = new KeyView(
    [...values.keys()].some(isShapeKey) ? new Map([...values].filter(([key]) => !isShapeKey(key))) : values,
  )
  for (let round = 1; ; round += 1) {
    try {
      const text = renderTemplate(template, functionsOn(values, view, settings, names), null, budget)
      if (!names.missing) return text
    } catch (error) {
      // An empty list in place of an answer that is still to come may be what failed.
      if (!(error instanceof TemplateFailedError) || !names.missing) throw error
    }
    if (round >= ROUNDS_MAX)
      throw new RenderError(
        'MUSTER_RENDER_LOOKUP',
        `the template's look-ups depend on each other more than ${ROUNDS_MAX} deep`,
      )
    await names.ask()
    budget.freeAll()
  }
}

function functionsOn(
  values: ReadonlyMap<string, string>,
  view: KeyView,
  settings: RenderSettings,
  names: Names,
): FunctionTable {
  const around = surroundingFunctions(settings, names)
  const onKeys = keyFunctions(view, settings.missingIsEmpty)
  const document = documentFunction(values, settings.scope, settings.missingIsEmpty)
  return {
    get: (name) =>
      PURE_FUNCTIONS.get(name) ?? (name === 'document' ? document : (onKeys.get(name) ?? around.get(name))),
  }
}

const NOBODY = { addresses: () => Promise.resolve([]), services: () => Promise.resolve([]) }
/** Says which functions there are; what they do depends on the view. */
const ALL_FUNCTIONS = functionsOn(
  new Map(),
  new KeyView(new Map()),
  { env: {}, nowMs: () => 0, resolver: NOBODY, missingIsEmpty: false, utc: true },
  new Names(NOBODY),
)

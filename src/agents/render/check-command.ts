/**
 * From `check_cmd` to a line for the shell, in which `{{.src}}` and `{{.dest}}` are text.
 *
 * A path that means something to a shell never enters the line. It travels in a variable, whose value no shell reads as code. So a mistake
 * about the quotes around it can fail the check, but runs nothing.
 */
import { commandLine } from '../../platform/shell-words.ts'
import { RenderError } from './errors.ts'
import { BUILTINS } from './template/builtins.ts'
import { renderTemplate } from './template/evaluate.ts'
import { parseTemplate } from './template/parser.ts'

/** What would be code to a second shell or another interpreter. */
const CODE = /[$`'"\\;&|<>()\n]/
/** The units of a line. A variable stands there by its bare name until its quotes are known. */
const TOKEN = /muster_check_(?:src|dest)|\$\(|[\s\S]/g

export interface CheckCommand {
  readonly line: string
  /** What the line needs in its environment. */
  readonly variables: Readonly<Record<string, string>>
}

/** A part of the line that is still open: quotes, a subshell or a comment. */
interface Scope {
  readonly closer: string
  hasBlank: boolean
  /** A path within it has `CODE`. */
  hasCode?: true
}

/** Whether a check command looks at the new file beside its place, by `{{.src}}`, rather than at what is in place. */
export function looksBeside(command: string): boolean {
  return /\{\{[^}]*\.src\b/.test(command)
}

/** @throws RenderError; errors of templates. */
export function checkCommandOf(source: string, paths: { readonly src: string; readonly dest: string }): CheckCommand {
  const fields = new Map(Object.entries(paths))
  const variables = new Map<string, string>()
  for (const [field, path] of fields) {
    if (commandLine([path]) === path) continue
    variables.set(`muster_check_${field}`, path)
    fields.set(field, `muster_check_${field}`)
  }
  const template = parseTemplate('check_cmd', source, (name) => BUILTINS.has(name))
  const line = withReferences(renderTemplate(template, BUILTINS, fields), variables)
  return { line, variables: Object.fromEntries(variables) }
}

/** Makes each name a reference that expands to one word, within the quotes that the author has put around it. */
function withReferences(text: string, variables: ReadonlyMap<string, string>): string {
  const top: Scope = { closer: '', hasBlank: false }
  const scopes: Scope[] = []
  let isEscaped = false
  return text.replace(TOKEN, (token, at: number) => {
    const scope = scopes.at(-1) ?? top
    const path = variables.get(token)
    if (path !== undefined) {
      if (CODE.test(path)) for (const open of scopes) open.hasCode = true
      return referenceTo(token, scope.closer)
    }
    if (/\s/.test(token)) scope.hasBlank = true
    if (isEscaped) isEscaped = false
    else if (token === scope.closer) refuseScript(scopes.pop() as Scope)
    else if (scope.closer !== "'" && scope.closer !== '\n') {
      isEscaped = token === '\\'
      const closer = closerOf(token, scope.closer === '"', at === 0 || /[\s;&|]/.test(text.charAt(at - 1)))
      if (closer !== undefined) scopes.push({ closer, hasBlank: false })
    }
    return token
  })
}

function referenceTo(name: string, closer: string): string {
  if (closer === '"') return `\${${name}}`
  return closer === "'" ? `'"\${${name}}"'` : `"\${${name}}"`
}

/** Undefined: the token opens nothing. */
function closerOf(token: string, isInDoubleQuotes: boolean, startsWord: boolean): string | undefined {
  if (token === '$(') return ')'
  if (token === '`') return token
  if (isInDoubleQuotes) return undefined
  if (token === '(') return ')'
  if (token === '#' && startsWord) return '\n'
  return token === '"' || token === "'" ? token : undefined
}

/** Several words in quotes are often a script, as in `sh -c 'test -s {{.src}}'`. We cannot quote for whatever reads that. */
function refuseScript({ closer, hasBlank, hasCode }: Scope): void {
  if (hasCode !== true || !hasBlank || (closer !== '"' && closer !== "'")) return
  throw new RenderError(
    'MUSTER_RENDER_CHECK',
    `check_cmd has the path in a quoted script, which could run a part of it: pass it as an argument, as in sh -c 'test -s "$1"' sh {{.src}}`,
  )
}

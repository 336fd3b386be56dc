/**
 * Turns `check_cmd` into a shell command line in which `{{.src}}` and `{{.dest}}` are always literal text.
 *
 * A path with shell metacharacters is never inserted into the line. It is passed in an environment variable, whose value no shell parses as
 * code. So wrong quotes around it can fail the check, but cannot run anything.
 */
import { commandLine } from '../../platform/shell-words.ts'
import { RenderError } from './errors.ts'
import { BUILTINS } from './template/builtins.ts'
import { renderTemplate } from './template/evaluate.ts'
import { parseTemplate } from './template/parser.ts'

/** Characters that a second shell or another interpreter would treat as code. */
const SHELL_METACHARS = /[$`'"\\;&|<>()\n]/
/** The tokens of a command line. A variable appears as its bare name until the quotes around it are known. */
const TOKEN = /muster_check_(?:src|dest)|\$\(|[\s\S]/g

export interface CheckCommand {
  /** The shell command line. */
  readonly line: string
  /** The environment variables that the line needs. */
  readonly variables: Readonly<Record<string, string>>
}

/** An open construct in the line: quotes, a subshell or a comment. */
interface ShellContext {
  readonly closingToken: string
  hasWhitespace: boolean
  /** A path inside it matches `SHELL_METACHARS`. */
  hasMetachars?: true
}

/** Whether a check command tests the staged file, through `{{.src}}`, rather than the file at the destination. */
export function checksStagedFile(command: string): boolean {
  return /\{\{[^}]*\.src\b/.test(command)
}

/** @throws RenderError; template errors. */
export function checkCommandOf(source: string, paths: { readonly src: string; readonly dest: string }): CheckCommand {
  const fields = new Map(Object.entries(paths))
  const variables = new Map<string, string>()
  for (const [field, path] of fields) {
    if (commandLine([path]) === path) continue
    variables.set(`muster_check_${field}`, path)
    fields.set(field, `muster_check_${field}`)
  }
  const template = parseTemplate('check_cmd', source, (name) => BUILTINS.has(name))
  const line = insertVariableReferences(renderTemplate(template, BUILTINS, fields), variables)
  return { line, variables: Object.fromEntries(variables) }
}

/** Replaces each variable name by a reference that expands to one word, given the quotes that the author has put around it. */
function insertVariableReferences(text: string, variables: ReadonlyMap<string, string>): string {
  const top: ShellContext = { closingToken: '', hasWhitespace: false }
  const scopes: ShellContext[] = []
  let isEscaped = false
  return text.replace(TOKEN, (token, at: number) => {
    const scope = scopes.at(-1) ?? top
    const path = variables.get(token)
    if (path !== undefined) {
      if (SHELL_METACHARS.test(path)) for (const open of scopes) open.hasMetachars = true
      return referenceTo(token, scope.closingToken)
    }
    if (/\s/.test(token)) scope.hasWhitespace = true
    if (isEscaped) isEscaped = false
    else if (token === scope.closingToken) rejectQuotedScript(scopes.pop() as ShellContext)
    else if (scope.closingToken !== "'" && scope.closingToken !== '\n') {
      isEscaped = token === '\\'
      const closingToken = closerOf(token, scope.closingToken === '"', at === 0 || /[\s;&|]/.test(text.charAt(at - 1)))
      if (closingToken !== undefined) scopes.push({ closingToken, hasWhitespace: false })
    }
    return token
  })
}

function referenceTo(name: string, closingToken: string): string {
  if (closingToken === '"') return `\${${name}}`
  return closingToken === "'" ? `'"\${${name}}"'` : `"\${${name}}"`
}

/** Returns the token that closes this one, or undefined if it opens nothing. */
function closerOf(token: string, isInDoubleQuotes: boolean, startsWord: boolean): string | undefined {
  if (token === '$(') return ')'
  if (token === '`') return token
  if (isInDoubleQuotes) return undefined
  if (token === '(') return ')'
  if (token === '#' && startsWord) return '\n'
  return token === '"' || token === "'" ? token : undefined
}

/**
 * Several words in quotes are often a script, as in `sh -c 'test -s {{.src}}'`. We cannot quote a path safely for the script's interpreter.
 */
function rejectQuotedScript({ closingToken, hasWhitespace, hasMetachars }: ShellContext): void {
  if (hasMetachars !== true || !hasWhitespace || (closingToken !== '"' && closingToken !== "'")) return
  throw new RenderError(
    'MUSTER_RENDER_CHECK',
    `check_cmd has the path in a quoted script, which could run a part of it: pass it as an argument, as in sh -c 'test -s "$1"' sh {{.src}}`,
  )
}

/**
 * Detects a value's format (plain text, JSON or YAML), reports syntax errors, and indents JSON without changing its meaning.
 */

export type ValueFormat = 'text' | 'json' | 'yaml'

/** Longer values are not parsed, because that would freeze the page. */
const PARSED_CHARS_MAX = 1_000_000

/** Matches the start of a JSON object or array. Templates and INI files also start with a bracket, but continue differently. */
const JSON_START = /^\s*(?:\{\s*["}]|\[\s*(?:["{[\]\d-]|true|false|null))/

export function guessFormat(name: string, value: string): ValueFormat {
  if (value.length > PARSED_CHARS_MAX) return 'text'
  if (/\.ya?ml$/i.test(name)) return 'yaml'
  return /\.json$/i.test(name) || JSON_START.test(value) ? 'json' : 'text'
}

/** Returns the syntax error in a value. Returns an empty string if the value is valid or too long to check. */
export async function findSyntaxError(value: string, format: ValueFormat): Promise<string> {
  if (format === 'text' || value.length > PARSED_CHARS_MAX) return ''
  if (format === 'json') {
    try {
      JSON.parse(value)
      return ''
    } catch (error) {
      return `This is not valid JSON: ${firstLine(error)}`
    }
  }
  const { parseAllDocuments } = await import('yaml')
  const documents = parseAllDocuments(value, { logLevel: 'silent' })
  const error = Array.isArray(documents) ? documents.flatMap(({ errors }) => errors)[0] : undefined
  return error === undefined ? '' : `This is not valid YAML: ${firstLine(error)}`
}

/** Matches JSON tokens: strings, brackets, separators, and bare values such as numbers, `true` and `null`. */
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/** Indents valid JSON. Unlike parsing and serializing, this preserves numbers, property names and their order exactly. */
export function indentJson(text: string): string {
  let out = ''
  let depth = 0
  let previous = ''
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    const isEmpty = previous === '{' || previous === '['
    if (token === '}' || token === ']') {
      depth -= 1
      out += isEmpty ? token : newLine() + token
    } else {
      if (isEmpty || previous === ',') out += newLine()
      out += token === ':' ? ': ' : token
      if (token === '{' || token === '[') depth += 1
    }
    previous = token
  }
  return out
}

/** Whether a value contains control or replacement characters, which indicate binary data that was altered when it was encoded as JSON. */
export function isBinary(value: string): boolean {
  return /[\0-\x08\x0e-\x1a\x1c-\x1f\ufffd]/.test(value)
}

function firstLine(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error)
  return (text.split('\n', 1)[0] ?? '').replace(/:$/, '.')
}

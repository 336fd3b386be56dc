/**
 * Parses tokens into statements, following Go 1.19's text/template, plus the `{{else with}}` of later versions. It also tracks the scopes
 * of variables.
 *
 * `pipeline-parser.ts` parses the pipelines.
 */
import { TemplateSyntaxError } from './errors.ts'
import { lex, type TemplateToken } from './lexer.ts'
import type { Branch, ParsedTemplate, Pipeline, Statement, StatementList } from './nodes.ts'
import { type IsFunctionName, PipelineParser } from './pipeline-parser.ts'
import { TokenReader } from './token-reader.ts'

/** The deepest nesting of statements. */
const DEPTH_MAX = 200

/** The token that ended a list of statements. */
type Terminator = { readonly word: 'end' | 'end of file' } | { readonly word: 'else'; readonly at: number }

/**
 * Parses one file.
 *
 * @param file The template's name in error messages. @param isFunction Whether a name may be called.
 * @throws TemplateSyntaxError
 */
export function parseTemplate(file: string, source: string, isFunction: IsFunctionName): ParsedTemplate {
  return new TemplateParser(file, source, isFunction).run()
}

class TemplateParser {
  readonly #file: string
  readonly #source: string
  readonly #reader: TokenReader
  readonly #pipelines: PipelineParser
  readonly #defined = new Map<string, StatementList>()
  #depth = 0
  #rangeDepth = 0

  constructor(file: string, source: string, isFunction: IsFunctionName) {
    this.#file = file
    this.#source = source
    this.#reader = new TokenReader(file, source, lex(file, source))
    this.#pipelines = new PipelineParser(this.#reader, isFunction)
  }

  run(): ParsedTemplate {
    const { body, terminator } = this.#body('top')
    if (terminator.word !== 'end of file') throw this.#reader.error(`unexpected {{${terminator.word}}}`)
    return { file: this.#file, source: this.#source, main: body, definitions: this.#defined }
  }

  /**
   * Parses statements up to `{{end}}`, `{{else` or the end of the file. The keyword is consumed, but the closing delimiter after `else` is
   * not.
   */
  #body(place: 'top' | 'inner'): { readonly body: StatementList; readonly terminator: Terminator } {
    const body: Statement[] = []
    while (true) {
      const token = this.#reader.next()
      if (token.kind === 'text') {
        body.push({ kind: 'text', text: token.text, at: token.at, end: token.end })
        continue
      }
      if (token.kind === 'end') {
        if (place === 'inner') throw this.#reader.error('unexpected EOF')
        return { body, terminator: { word: 'end of file' } }
      }
      const first = this.#reader.peek()
      if (first.kind === 'word' && first.text === 'end') {
        this.#reader.next()
        this.#reader.expect('close', 'end')
        return { body, terminator: { word: 'end' } }
      }
      if (first.kind === 'word' && first.text === 'else') {
        this.#reader.next()
        return { body, terminator: { word: 'else', at: token.at } }
      }
      const statement = this.#statement(token, place)
      if (statement !== undefined) body.push(statement)
    }
  }

  #statement(open: TemplateToken, place: 'top' | 'inner'): Statement | undefined {
    const word = this.#reader.peek()
    if (word.kind === 'word') {
      switch (word.text) {
        case 'if':
        case 'with':
        case 'range':
          this.#reader.next()
          return this.#branch(word.text, open.at)
        case 'define':
          this.#reader.next()
          if (place !== 'top') throw this.#reader.error('unexpected {{define}}')
          this.#define()
          return undefined
        case 'template':
          this.#reader.next()
          return this.#call(open.at)
        case 'block':
          this.#reader.next()
          return this.#block(open.at)
        case 'break':
        case 'continue':
          this.#reader.next()
          this.#reader.expect('close', word.text)
          if (this.#rangeDepth === 0) throw this.#reader.error(`{{${word.text}}} outside {{range}}`)
          return { kind: word.text }
      }
    }
    return { kind: 'action', pipeline: this.#pipelines.pipeline('command', 'close', false) }
  }

  #branch(kind: Branch['kind'], at: number): Branch {
    this.#enterNesting()
    const variables = this.#pipelines.mark()
    const pipeline = this.#pipelines.pipeline(kind, 'close', kind === 'range')
    if (kind === 'range') this.#rangeDepth += 1
    const { body, terminator } = this.#body('inner')
    if (kind === 'range') this.#rangeDepth -= 1
    const elseBody = terminator.word === 'else' ? this.#elseBody(kind, terminator.at) : undefined
    this.#pipelines.popTo(variables)
    this.#depth -= 1
    return { kind, pipeline, body, elseBody, at, end: this.#reader.at }
  }

  #elseBody(kind: Branch['kind'], at: number): StatementList {
    const word = this.#reader.peek()
    if (word.kind === 'word' && (word.text === 'if' || word.text === 'with') && kind !== 'range') {
      if (kind !== word.text) throw this.#reader.error(`unexpected {{else ${word.text}}} in {{${kind}}}`)
      this.#reader.next()
      // `{{else if}}` is an if within the else, and both end at one `{{end}}`.
      return [this.#branch(word.text, at)]
    }
    this.#reader.expect('close', 'else')
    const { body, terminator } = this.#body('inner')
    if (terminator.word !== 'end') throw this.#reader.error(`expected end; found {{${terminator.word}}}`)
    return body
  }

  #define(): void {
    const name = this.#reader.expect('string', 'define clause')
    this.#reader.expect('close', 'define clause')
    this.#parseDefinition(name.text)
  }

  #call(at: number): Statement {
    const name = this.#reader.expect('string', 'template clause')
    const pipeline = this.#optionalPipeline()
    return { kind: 'template', name: name.text, pipeline, at, end: this.#reader.at }
  }

  #block(at: number): Statement {
    const name = this.#reader.expect('string', 'block clause')
    const pipeline = this.#pipelines.pipeline('block clause', 'close', false)
    this.#parseDefinition(name.text)
    return { kind: 'template', name: name.text, pipeline, at, end: this.#reader.at }
  }

  #optionalPipeline(): Pipeline | undefined {
    if (this.#reader.peek().kind !== 'close') return this.#pipelines.pipeline('template clause', 'close', false)
    this.#reader.next()
    return undefined
  }

  /** Parses and stores the body of a definition, which cannot see the surrounding variables. */
  #parseDefinition(name: string): void {
    this.#enterNesting()
    const ranges = this.#rangeDepth
    this.#rangeDepth = 0
    const outer = this.#pipelines.enter()
    const { body, terminator } = this.#body('inner')
    if (terminator.word !== 'end') throw this.#reader.error(`unexpected {{${terminator.word}}} in define clause`)
    this.#pipelines.leave(outer)
    this.#rangeDepth = ranges
    this.#depth -= 1
    const before = this.#defined.get(name)
    if (before !== undefined && !isBlank(body) && !isBlank(before)) {
      throw this.#reader.error(`template: multiple definition of template ${JSON.stringify(name)}`)
    }
    if (before === undefined || !isBlank(body)) this.#defined.set(name, body)
  }

  #enterNesting(): void {
    this.#depth += 1
    if (this.#depth > DEPTH_MAX) {
      throw new TemplateSyntaxError(this.#file, this.#reader.line, `statements nest deeper than ${DEPTH_MAX}`)
    }
  }
}

/** A definition that prints only whitespace may be replaced by another. */
function isBlank(body: StatementList): boolean {
  return body.every((statement) => statement.kind === 'text' && statement.text.trim() === '')
}

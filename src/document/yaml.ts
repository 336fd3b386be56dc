/** Converts a document to YAML. Values that were unquoted stay unquoted, so YAML 1.1 and 1.2 parsers each read them as they did before. */
import { type ScalarTag, stringify } from 'yaml'
import type { DocumentNode } from './node.ts'
import { formatScalar, typeInYaml } from './scalars.ts'

/** Text that is written to the file unchanged. */
export class Verbatim {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export const VERBATIM: ScalarTag = {
  tag: '!verbatim',
  default: true,
  identify: (value) => value instanceof Verbatim,
  resolve: (text) => text,
  stringify: ({ value }) => (value as Verbatim).text,
}

/** Some parsers reject these characters, or treat them as line breaks. */
const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g

/** @param useBlockScalars Whether multi-line text is written as a block scalar. */
export function yamlOf(top: DocumentNode, useBlockScalars: boolean): string {
  const textOf = (text: string): unknown => {
    const needsEscapes = text.search(UNPRINTABLE) !== -1 || (!useBlockScalars && /[\n\t]/.test(text))
    if (!needsEscapes && typeInYaml(text) === 'text' && text !== '<<' && text !== '=') return text
    return new Verbatim(
      JSON.stringify(text).replace(UNPRINTABLE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`),
    )
  }
  const nameOf = ({ name, isNameBare }: DocumentNode): unknown =>
    isNameBare && typeInYaml(name) !== 'text' ? new Verbatim(name) : textOf(name)
  const toYamlValue = (node: DocumentNode): unknown => {
    if (node.type === 'list') return node.children.map(toYamlValue)
    if (node.type === 'map') return new Map(node.children.map((child) => [nameOf(child), toYamlValue(child)]))
    const { type, text } = formatScalar(node, 'yaml')
    return type === 'text' ? textOf(text) : new Verbatim(text)
  }
  return stringify(toYamlValue(top), {
    customTags: [VERBATIM],
    compat: 'yaml-1.1',
    lineWidth: 0,
    doubleQuotedAsJSON: true,
  })
}

/** A document as YAML. What was written without quotes goes back without them, so readers of YAML 1.1 and 1.2 each see what they saw before. */
import { type ScalarTag, stringify } from 'yaml'
import type { DocumentNode } from './node.ts'
import { spelled, typeInYaml } from './scalars.ts'

/** Text that goes into the file as it is. */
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

/** Some readers refuse these, or take them for the end of a line. */
const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g

/** @param hasBlocks Text of several lines becomes a block scalar. */
export function yamlOf(top: DocumentNode, hasBlocks: boolean): string {
  const textOf = (text: string): unknown => {
    const isOdd = text.search(UNPRINTABLE) !== -1 || (!hasBlocks && /[\n\t]/.test(text))
    if (!isOdd && typeInYaml(text) === 'text' && text !== '<<' && text !== '=') return text
    return new Verbatim(
      JSON.stringify(text).replace(UNPRINTABLE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`),
    )
  }
  const nameOf = ({ name, isNameBare }: DocumentNode): unknown =>
    isNameBare && typeInYaml(name) !== 'text' ? new Verbatim(name) : textOf(name)
  const plain = (node: DocumentNode): unknown => {
    if (node.type === 'list') return node.children.map(plain)
    if (node.type === 'map') return new Map(node.children.map((child) => [nameOf(child), plain(child)]))
    const { type, text } = spelled(node, 'yaml')
    return type === 'text' ? textOf(text) : new Verbatim(text)
  }
  return stringify(plain(top), { customTags: [VERBATIM], compat: 'yaml-1.1', lineWidth: 0, doubleQuotedAsJSON: true })
}

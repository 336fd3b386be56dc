/** Stand-ins for certificates, keys and tokens. They are short texts, so that thousands of lives need no cryptography. */
import type { Parsers } from '../../../src/init/plan/inputs.ts'

const END = '-----END CERTIFICATE-----\n'

export const newCa = (id) => ({ cert: `${id}${END}`, key: `key of ${id}` })

export const casIn = (text = '') => text.match(/[\w-]+?-----END CERTIFICATE-----\n/g) ?? []

export const tokenOf = (number) => `muster_${number.toString(16).padStart(48, '0')}`

export function issue(ca, { name, hosts, notBeforeMinMs }, notBeforeMs) {
  return JSON.stringify({ signer: ca.chain[0], name, hosts, notBeforeMs: Math.max(notBeforeMinMs, notBeforeMs) })
}

export const leafIn = (pair) => (pair ? JSON.parse(pair) : undefined)

export const isSigned = (pair, cas) => casIn(cas).includes(leafIn(pair)?.signer)

export const PARSERS: Parsers = {
  certificatesIn: (_, { bytes }) => casIn(bytes.toString()),
  authorityIn(name, cert, keyFile) {
    const [trusted, key] = [casIn(cert.bytes.toString()), keyFile.bytes.toString()]
    const signer = key.replace('key of ', '') + END
    if (!trusted.includes(signer))
      throw new RangeError(`${keyFile.path} is not the key of any certificate in ${cert.path}`)
    return { name, key, trusted, chain: [signer], sha256: signer, expiresMs: 2 ** 42, issuers: undefined }
  },
  isUpToDate(ca, pair, { hosts, notBeforeMinMs }) {
    const leaf = leafIn(pair)
    return leaf?.signer === ca.chain[0] && `${leaf.hosts}` === `${hosts}` && leaf.notBeforeMs >= notBeforeMinMs
  },
  optionsProblem: () => undefined,
}

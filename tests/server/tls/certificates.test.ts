/** Tests reading certificate files. Each problem is reported in one sentence that names the file. */

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { TlsConfig } from '../../../src/server/config/config.ts'
import { readMaterial, stampOf } from '../../../src/server/tls/certificates.ts'
import { TlsError } from '../../../src/server/tls/settings.ts'
import { encryptedKey, TestAuthority, writePair } from '../../support/certificates.ts'
import { asPlainUser } from '../../support/plain-user.ts'
import { scratchDir } from '../../support/scratch.ts'
import { NO_TLS } from '../../support/tls-rig.ts'

const authority = new TestAuthority()
const stranger = new TestAuthority('another authority')
const pair = authority.issue()
const other = authority.issue()

async function settingsIn(folder: string): Promise<TlsConfig> {
  return { ...NO_TLS, ...(await authority.writeSide(folder)) }
}

async function refusal(settings: TlsConfig): Promise<string> {
  try {
    await readMaterial('client', settings)
  } catch (error) {
    expect(error).toBeInstanceOf(TlsError)
    expect(error).toMatchObject({ code: 'MUSTER_TLS_FILE' })
    return (error as TlsError).message
  }
  return 'nothing'
}

test('loads a certificate, key, CA and revocation list into TLS options', async () => {
  const folder = await scratchDir()
  const settings = { ...(await settingsIn(folder)), crlFile: join(folder, 'crl.pem') }
  await writeFile(settings.crlFile, authority.revocations([other]))
  const material = await readMaterial('peer', settings)
  expect(material.leaf?.subject).toBe('CN=member')
  expect(material.options.ca).toHaveLength(1)
})

test('accepts a revocation list in DER format', async () => {
  const folder = await scratchDir()
  const settings = { ...(await settingsIn(folder)), crlFile: join(folder, 'crl.der') }
  await writeFile(settings.crlFile, authority.revocationsDer([other]))
  expect((await readMaterial('client', settings)).options.crl).toHaveLength(1)
})

test('a chain keeps its order, and certificate and key may share a file', async () => {
  const folder = await scratchDir()
  const path = join(folder, 'all.pem')
  await writeFile(path, `some words\n${pair.cert}\n${authority.cert}\n${pair.key}`)
  const material = await readMaterial('client', { ...NO_TLS, certFile: path, keyFile: path })
  expect(material.leaf?.subject).toBe('CN=member')
  expect(String(material.options.cert).match(/BEGIN CERTIFICATE/g)).toHaveLength(2)
})

describe('common variations of certificate files', () => {
  test('reorders a chain so that the leaf comes first and each certificate is followed by its issuer', async () => {
    const folder = await scratchDir()
    const middle = new TestAuthority('middle', authority)
    const own = middle.issue()
    const { certFile, keyFile } = await writePair(folder, {
      cert: `${authority.cert}${middle.cert}${own.cert}`,
      key: own.key,
    })
    const { options } = await readMaterial('client', { ...NO_TLS, certFile, keyFile })
    expect(options.cert).toBe([own.cert, middle.cert, authority.cert].join('\n'))
  })

  test('skips a truncated certificate in a CA bundle, with a warning that names the file', async () => {
    const folder = await scratchDir()
    const settings = await settingsIn(folder)
    for (const [text, number] of [
      [`${stranger.cert.slice(0, 200)}\n${authority.cert}`, 1],
      [`${authority.cert}${stranger.cert.slice(0, 200)}`, 2],
    ] as const) {
      await writeFile(settings.trustedCaFile, text)
      const { options, warnings } = await readMaterial('client', settings)
      expect(options.ca).toEqual([authority.cert])
      expect(warnings).toEqual([
        `${settings.trustedCaFile} (--trusted-ca-file) holds a truncated certificate (number ${number}): it does not count`,
      ])
    }
  })

  const key = createPrivateKey(pair.key)
  const sec1 = key.export({ type: 'sec1', format: 'pem' }) as string
  test.each([
    ['a key in SEC 1 format', pair.cert, sec1],
    [
      'curve parameters before the key, as written by openssl ecparam',
      pair.cert,
      `-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${sec1}`,
    ],
    ['Windows line endings', pair.cert.replaceAll('\n', '\r\n'), pair.key.replaceAll('\n', '\r\n')],
    ['a byte-order mark', `\ufeff${pair.cert}`, `\ufeff${pair.key}`],
    ['UTF-16', Buffer.from(`\ufeff${pair.cert}`, 'utf16le'), Buffer.from(`\ufeff${pair.key}`, 'utf16le')],
    ['a Latin-1 name before the PEM block', Buffer.from(`subject=J\xfcrgen\n${pair.cert}`, 'latin1'), pair.key],
  ])('accepts PEM files with %s', async (_what, cert, privateKey) => {
    const folder = await scratchDir()
    const files = { certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem') }
    await writeFile(files.certFile, cert)
    await writeFile(files.keyFile, privateKey)
    const { leaf, warnings } = await readMaterial('client', { ...NO_TLS, ...files })
    expect(leaf?.subject).toBe('CN=member')
    expect(warnings).toEqual([])
  })
})

describe('errors for unusable TLS files', () => {
  test.for([
    ['the certificate does not exist', 'cert.pem', undefined, '(--cert-file) does not exist'],
    ['the key does not exist', 'key.pem', undefined, '(--key-file) does not exist'],
    ['the certificate is not PEM', 'cert.pem', 'hello', '(--cert-file) holds no certificate in PEM'],
    ['the certificate is empty', 'cert.pem', '', '(--cert-file) is empty'],
    ['the CA file is empty', 'ca.pem', '', '(--trusted-ca-file) is empty'],
    [
      'the certificate is truncated',
      'cert.pem',
      pair.cert.slice(0, 300),
      '(--cert-file) holds a truncated certificate',
    ],
    [
      'a truncated certificate is followed by a complete one',
      'cert.pem',
      `${pair.cert.slice(0, 300)}\n${authority.cert}`,
      '(--cert-file) holds a truncated certificate',
    ],
    [
      'the certificate is DER',
      'cert.pem',
      new X509Certificate(pair.cert).raw,
      '(--cert-file) holds no certificate in PEM, but looks like DER: convert it with openssl x509 -inform DER',
    ],
    [
      'the key is DER',
      'key.pem',
      createPrivateKey(pair.key).export({ type: 'pkcs8', format: 'der' }),
      '(--key-file) holds no private key in PEM, but looks like DER: convert it with openssl pkey -inform DER',
    ],
    [
      'the key is in OpenSSH format',
      'key.pem',
      '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAA\n-----END OPENSSH PRIVATE KEY-----\n',
      "(--key-file) is in OpenSSH's format: convert it to PEM with ssh-keygen -p -m PEM",
    ],
    [
      'the certificate is damaged',
      'cert.pem',
      pair.cert.replace(/\n.{64}\n/, '\n'),
      '(--cert-file) holds a certificate that is damaged (number 1)',
    ],
    ['the key is not PEM', 'key.pem', pair.cert, '(--key-file) holds no private key in PEM'],
    [
      'the key is damaged',
      'key.pem',
      pair.key.replace(/\n.{20}/, '\n'),
      '(--key-file) holds a private key that is damaged',
    ],
    [
      'the key is encrypted',
      'key.pem',
      encryptedKey(),
      '(--key-file) is encrypted, and there is nobody to ask for the passphrase: decrypt it',
    ],
    ['the CA file is not PEM', 'ca.pem', pair.key, '(--trusted-ca-file) holds no certificate in PEM'],
  ] as const)('names the file, the flag and the reason when %s', async ([_what, name, content, reason]) => {
    const folder = await scratchDir()
    const settings = await settingsIn(folder)
    if (content !== undefined) await writeFile(join(folder, name), content)
    const path = join(folder, content === undefined ? `no-${name}` : name)
    const missing = { 'cert.pem': { certFile: path }, 'key.pem': { keyFile: path } }[name as string]
    expect(await refusal({ ...settings, ...missing })).toBe(`${path} ${reason}`)
  })

  test('reports a key that does not match the certificate', async () => {
    const folder = await scratchDir()
    const { certFile, keyFile } = await writePair(folder, { cert: pair.cert, key: other.key })
    expect(await refusal({ ...NO_TLS, certFile, keyFile })).toBe(
      `${keyFile} (--key-file) is not the key of the certificate in ${certFile}`,
    )
  })

  test('reports a CRL file that is damaged or holds no revocation list', async () => {
    const folder = await scratchDir()
    const settings = { ...(await settingsIn(folder)), crlFile: join(folder, 'crl.pem') }
    await writeFile(settings.crlFile, pair.cert)
    expect(await refusal(settings)).toBe(
      `${settings.crlFile} (--client-crl-file) holds no revocation list in PEM or DER`,
    )
    await writeFile(settings.crlFile, Buffer.from([0x30, 3, 1, 2, 3]))
    expect(await refusal(settings)).toContain(
      `${settings.crlFile} (--client-crl-file) holds a revocation list that is damaged`,
    )
  })

  test('reports a path that is a directory', async () => {
    const folder = await scratchDir()
    const settings = await settingsIn(folder)
    await mkdir(join(folder, 'sub'))
    expect(await refusal({ ...settings, certFile: join(folder, 'sub') })).toMatch(/is not a regular file$/)
  })

  test('reports a file larger than 16 MiB', async () => {
    const folder = await scratchDir()
    const settings = await settingsIn(folder)
    await writeFile(settings.trustedCaFile, Buffer.alloc(16 * 1024 * 1024 + 1, 0x20))
    expect(await refusal(settings)).toMatch(/is larger than 16777216 bytes; is it the right file\?$/)
  })

  test('reports a file that the user has no permission to read', async () => {
    const folder = await scratchDir()
    const settings = await settingsIn(folder)
    await chmod(settings.keyFile, 0)
    expect(await asPlainUser(folder, () => refusal(settings))).toBe(
      `${settings.keyFile} (--key-file) may not be read by this user`,
    )
  })

  test('names the --peer- flag for a peer certificate file', async () => {
    const settings = { ...NO_TLS, certFile: '/no/such/cert.pem', keyFile: '/no/such/key.pem' }
    await expect(readMaterial('peer', settings)).rejects.toThrow('/no/such/cert.pem (--peer-cert-file) does not exist')
  })
})

test("accepts Go's cipher suite names and rejects unknown ones", async () => {
  const settings = await settingsIn(await scratchDir())
  const suites = ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'TLS_AES_128_GCM_SHA256']
  const material = await readMaterial('client', { ...settings, cipherSuites: suites })
  expect(material.options.ciphers?.split(':')[0]).toBe('ECDHE-ECDSA-AES128-GCM-SHA256')
  await expect(readMaterial('client', { ...settings, cipherSuites: ['TLS_NONE'] })).rejects.toMatchObject({
    code: 'MUSTER_TLS_SETTINGS',
    message: 'unexpected TLS cipher suite "TLS_NONE"',
  })
})

test('the file stamp changes when a file changes, and is stable otherwise', async () => {
  const { certFile } = await settingsIn(await scratchDir())
  const files = [
    { flag: '--cert-file', path: certFile },
    { flag: '--key-file', path: '/no/such/file' },
  ]
  const before = await stampOf(files)
  expect(await stampOf(files)).toBe(before)
  await writeFile(certFile, authority.issue().cert)
  expect(await stampOf(files)).not.toBe(before)
})

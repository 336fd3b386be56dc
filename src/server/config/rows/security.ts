/**
 * TLS options for client and peer connections.
 */
import { optionGroup } from '../option.ts'

export const CLIENT_TLS_ROWS = optionGroup('Client TLS', {
  certFile: {
    flag: 'cert-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The TLS certificate presented to clients, with its chain, in PEM.',
  },
  keyFile: {
    flag: 'key-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The key of --cert-file, in PEM and not encrypted.',
  },
  trustedCaFile: {
    flag: 'trusted-ca-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The CA certificates, in PEM, that client certificates are verified against.',
  },
  clientCertAuth: {
    flag: 'client-cert-auth',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Require a client certificate signed by a CA in --trusted-ca-file (mutual TLS).',
  },
  clientCrlFile: {
    flag: 'client-crl-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The certificate revocation list (CRL) for clients, in PEM or DER.',
  },
  clientCertAllowedHostname: {
    flag: 'client-cert-allowed-hostname',
    kind: 'text',
    placeholder: 'NAME',
    defaultValue: '',
    help: 'The host name that a client certificate must be valid for.',
  },
  autoTls: {
    flag: 'auto-tls',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Serve clients with a generated, self-signed certificate if --cert-file is not given.',
  },
})

export const PEER_TLS_ROWS = optionGroup('Peer TLS', {
  peerCertFile: {
    flag: 'peer-cert-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The TLS certificate presented to other members, with its chain, in PEM.',
  },
  peerKeyFile: {
    flag: 'peer-key-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The key of --peer-cert-file, in PEM and not encrypted.',
  },
  peerTrustedCaFile: {
    flag: 'peer-trusted-ca-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The CA certificates, in PEM, that the certificates of other members are verified against.',
  },
  peerClientCertAuth: {
    flag: 'peer-client-cert-auth',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Require from other members a certificate signed by a CA in --peer-trusted-ca-file (mutual TLS).',
  },
  peerCrlFile: {
    flag: 'peer-crl-file',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'The certificate revocation list (CRL) for members, in PEM or DER.',
  },
  peerCertAllowedCn: {
    flag: 'peer-cert-allowed-cn',
    kind: 'text',
    placeholder: 'NAME',
    defaultValue: '',
    help: 'The common name (CN) that the certificate of a member must have.',
  },
  peerCertAllowedHostname: {
    flag: 'peer-cert-allowed-hostname',
    kind: 'text',
    placeholder: 'NAME',
    defaultValue: '',
    help: 'The host name that the certificate of a member must be valid for.',
  },
  peerAutoTls: {
    flag: 'peer-auto-tls',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Use a generated, self-signed certificate between members if --peer-cert-file is not given. This encrypts, but does not authenticate.',
  },
  cipherSuites: {
    flag: 'cipher-suites',
    kind: 'list',
    placeholder: 'NAMES',
    defaultValue: '',
    defaultNote: 'those of Node.js',
    help: 'The cipher suites to allow for clients and members: a comma-separated list of names like TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.',
  },
})

/** Options for authentication. */
import { optionGroup } from '../option.ts'

export const ACCESS_ROWS = optionGroup('Access', {
  initialRootTokenHash: {
    flag: 'initial-root-token-hash',
    kind: 'text',
    placeholder: 'SHA256',
    defaultValue: '',
    help: 'The SHA-256 of a token for root, in hex; muster init writes it. A cluster that has never had users enables authentication before its first request, with no rights for guests. Other clusters ignore it.',
  },
  requireLogin: {
    flag: 'require-login',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'While authentication is enabled, require a login for metrics, statistics and the status too. /health, /version and the addresses of the members stay open.',
  },
  enforceLogin: {
    flag: 'enforce-login',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Keep authentication enabled. At startup, enable it if it is off, and revoke the permissions of guests if they have access to all keys. Requests to disable it are refused. Needs --initial-root-token-hash; muster init writes both.',
  },
  allowInsecureUrls: {
    flag: 'allow-insecure-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: '',
    help: 'Listen URLs that may serve without the TLS or the certificates that other options ask for, such as an http URL on loopback beside --client-cert-auth. Without this, such a member or proxy does not start. List a peer URL here if a firewall protects it instead of certificates.',
  },
})

/** Options for authentication. */
import type { Option } from '../option.ts'

export const ACCESS_ROWS = {
  initialRootTokenHash: {
    flag: 'initial-root-token-hash',
    kind: 'text',
    group: 'Access',
    placeholder: 'SHA256',
    fallback: '',
    scope: 'member',
    help: 'The SHA-256 of a token for root, in hex; muster init writes it. A cluster that has never had users enables authentication before its first request, with no rights for guests. Other clusters ignore it.',
  },
  requireLogin: {
    flag: 'require-login',
    kind: 'switch',
    group: 'Access',
    placeholder: 'BOOL',
    fallback: 'false',
    scope: 'member',
    help: 'While authentication is enabled, require a login for metrics, statistics and the status too, and root for changing the log level. /health, /version and the addresses of the members stay open.',
  },
  enforceLogin: {
    flag: 'enforce-login',
    kind: 'switch',
    group: 'Access',
    placeholder: 'BOOL',
    fallback: 'false',
    scope: 'member',
    help: 'Keep authentication enabled. At startup, enable it if it is off, and revoke the permissions of guests if they have access to all keys. Requests to disable it are refused. Needs --initial-root-token-hash; muster init writes both.',
  },
} as const satisfies Readonly<Record<string, Option>>

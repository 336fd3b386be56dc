/** The schemas of `/muster/v1/tokens` and `/muster/v1/access`. */
import { AUTH_NAMES } from '../../api.ts'
import { RECORDS_MAX } from '../../auth/decision.ts'
import { closedObject, errorResponses, FLAG, integer, responseOf, TEXT } from '../routing/schema.ts'

const TTL_SECONDS_MAX = 100 * 365 * 86_400
const NOTE_CHARS_MAX = 200

const USER = { ...TEXT, pattern: AUTH_NAMES.user.pattern, $comment: AUTH_NAMES.user.rule }
const ROLE = { ...TEXT, pattern: AUTH_NAMES.role.pattern, $comment: AUTH_NAMES.role.rule }
const PATTERNS = {
  type: 'array',
  default: [],
  items: { ...TEXT, pattern: '^[/*]', $comment: 'must begin with a slash' },
}

export const LIST_TOKENS = {
  tags: ['auth'],
  operationId: 'listTokens',
  summary: 'List tokens',
  querystring: { type: 'object', properties: { user: { type: 'string', description: 'Only those of this user.' } } },
  response: { 200: responseOf('The oldest first.', ['Tokens']), ...errorResponses('Refusal', 401, 500, 503) },
}

export const ADD_TOKEN = {
  tags: ['auth'],
  operationId: 'addToken',
  summary: 'Make a token for a user',
  body: {
    title: 'TokenRequest',
    ...closedObject(
      {
        user: TEXT,
        ttl: { ...integer(1, TTL_SECONDS_MAX), description: 'Seconds until it expires. Default: never.' },
        note: { ...TEXT, maxLength: NOTE_CHARS_MAX },
      },
      'user',
    ),
  },
  response: {
    201: responseOf('The only answer that has the token itself.', ['Token']),
    ...errorResponses('Refusal', 400, 401, 403, 404, 409, 413, 500, 503),
  },
}

export const REVOKE_TOKEN = {
  tags: ['auth'],
  operationId: 'revokeToken',
  summary: 'Revoke a token',
  params: {
    type: 'object',
    required: ['id'],
    properties: { id: { type: 'string', description: 'As the list shows it.' } },
  },
  response: { 200: responseOf('What it was.', ['Token']), ...errorResponses('Refusal', 401, 404, 409, 500, 503) },
}

export const ACCESS = {
  tags: ['auth'],
  operationId: 'applyAccess',
  summary: 'Set many users and roles at once',
  body: {
    title: 'AccessRequest',
    ...closedObject({
      users: {
        type: 'array',
        default: [],
        maxItems: RECORDS_MAX,
        items: closedObject({ user: USER, roles: { type: 'array', items: ROLE } }, 'user', 'roles'),
      },
      roles: {
        type: 'array',
        default: [],
        maxItems: RECORDS_MAX,
        items: closedObject({ role: ROLE, read: PATTERNS, write: PATTERNS }, 'role'),
      },
      prune: { ...FLAG, default: false, description: 'Remove the users and roles that are not named, except root.' },
      dryRun: { ...FLAG, default: false, description: 'Only tell what would change.' },
      prevIndex: {
        ...integer(0),
        description: 'The `index` of a dry run. If access has changed since, nothing is written.',
      },
    }),
  },
  response: {
    200: responseOf('What has changed, or would.', ['AccessChanges']),
    ...errorResponses('Refusal', 400, 401, 403, 409, 412, 413, 500, 503),
  },
}

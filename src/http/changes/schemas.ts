/** The request and response schemas of the routes in this folder. Each type describes the data that its schema accepts. */

import { RENEWED_KEYS_MAX, STREAM_KEYS_MAX, TRANSACTION_LIMITS } from '../../api.ts'
import { closedObject, errorResponses, FLAG, indexedResponseOf, integer, TEXT } from '../routing/schema.ts'

/** Over a century. */
const TTL_SECONDS_MAX = 4_000_000_000
const HIDDEN_NAMES_MAX = 8

const NOTE = { ...TEXT, maxLength: TRANSACTION_LIMITS.noteCharsMax }
const COMPARISON_FIELDS = {
  prevIndex: integer(1),
  prevValue: { ...TEXT, minLength: 1, $comment: 'cannot be empty in a change; a condition can compare with that' },
}
const READ_ERRORS = errorResponses('KeyError', 400, 401, 500)
const WRITE_ERRORS = errorResponses('KeyError', 400, 401, 403, 404, 409, 412, 413, 500)

export interface ConditionBody {
  readonly key: string
  readonly prevExist?: boolean
  readonly prevIndex?: number
  readonly prevValue?: string
  readonly unchangedSince?: number
}

const unchangedSince = {
  ...integer(0),
  description: 'The key exists, and nothing at it or below it has changed after this index.',
}
const CONDITION = {
  title: 'Condition',
  description: 'It needs at least one field beside `key`.',
  ...closedObject({ key: TEXT, prevExist: FLAG, prevIndex: integer(1), prevValue: TEXT, unchangedSince }, 'key'),
}

export interface ChangeBody extends Omit<ConditionBody, 'unchangedSince'> {
  readonly action: 'set' | 'delete'
  readonly value?: string
  readonly dir?: boolean
  readonly ttl?: number
  readonly refresh?: boolean
  readonly recursive?: boolean
}

const change = (action: string, fields: object): object =>
  closedObject(
    { action: { type: 'string', const: action }, key: TEXT, ...fields, ...COMPARISON_FIELDS },
    'action',
    'key',
  )
const CHANGE = {
  title: 'TransactionChange',
  type: 'object',
  discriminator: { propertyName: 'action' },
  $comment: '"set" or "delete"; add prevExist, prevIndex or prevValue to create, update or compare',
  oneOf: [
    {
      title: 'SetChange',
      description: 'As a PUT. It needs `value`, except with `dir` or `refresh`.',
      ...change('set', { value: TEXT, dir: FLAG, ttl: integer(0, TTL_SECONDS_MAX), refresh: FLAG, prevExist: FLAG }),
    },
    { title: 'DeleteChange', description: 'As a DELETE.', ...change('delete', { dir: FLAG, recursive: FLAG }) },
  ],
}

export interface TransactionBody {
  /** Go writes an empty list as null. */
  readonly conditions?: readonly ConditionBody[] | null
  readonly changes: readonly ChangeBody[]
  readonly note?: string
}

const conditions = { type: ['array', 'null'], maxItems: TRANSACTION_LIMITS.conditionsMax, items: CONDITION }
const changes = {
  type: 'array',
  minItems: 1,
  maxItems: TRANSACTION_LIMITS.changesMax,
  items: CHANGE,
  $comment: 'must hold at least one change',
}
export const TRANSACTION = {
  tags: ['changes'],
  operationId: 'transact',
  summary: 'Make several changes, or none',
  body: { title: 'Transaction', ...closedObject({ conditions, changes, note: NOTE }, 'changes') },
  response: { 200: indexedResponseOf('All changes were made.', ['Committed']), ...WRITE_ERRORS },
}

export interface RenewBody {
  readonly keys: readonly string[]
  readonly ttl: number
}

const renewedKeys = { type: 'array', minItems: 1, maxItems: RENEWED_KEYS_MAX, items: TEXT }
export const RENEW = {
  tags: ['changes'],
  operationId: 'renew',
  summary: 'Renew the TTLs of many keys',
  body: { title: 'Renewal', ...closedObject({ keys: renewedKeys, ttl: integer(1, TTL_SECONDS_MAX) }, 'keys', 'ttl') },
  response: {
    200: indexedResponseOf('All keys that are not named in `failed` were renewed.', ['Renewed']),
    ...errorResponses('KeyError', 400, 401, 409, 413, 500),
  },
}

export interface EventsQuery {
  readonly key: readonly string[]
  readonly recursive?: boolean
  readonly hidden?: readonly string[]
  readonly waitIndex?: number
  readonly heartbeatMs: number
}

export const EVENTS = {
  tags: ['changes'],
  operationId: 'streamEvents',
  summary: 'Stream the changes of many keys',
  querystring: closedObject({
    key: {
      type: 'array',
      items: TEXT,
      default: ['/'],
      description: `What to watch. Repeat it for up to ${STREAM_KEYS_MAX} keys.`,
    },
    recursive: { ...FLAG, description: 'Include everything below the key.' },
    hidden: {
      type: 'array',
      items: { ...TEXT, pattern: '^_[^/]*$', $comment: 'must be one name that begins with "_"' },
      maxItems: HIDDEN_NAMES_MAX,
      description: `With \`recursive\`: a hidden name, such as \`_meta\`, whose keys are included. Repeat it for up to ${HIDDEN_NAMES_MAX} names.`,
    },
    waitIndex: { ...integer(0), description: 'The first index of interest. From now on by default.' },
    heartbeatMs: { ...integer(100, 60_000), default: 5_000, description: 'A quiet stream sends a line this often.' },
  }),
  response: {
    200: indexedResponseOf('Lines of JSON, each with this schema.', ['EventBatch'], 'application/x-ndjson'),
    ...READ_ERRORS,
  },
}

export interface HistoryQuerystring {
  readonly key: string
  readonly before?: number
  readonly limit: number
  readonly quorum?: boolean
}

export const HISTORY = {
  tags: ['changes'],
  operationId: 'getHistory',
  summary: 'List the changes of a key and below it, newest first',
  querystring: closedObject({
    key: { ...TEXT, default: '/', description: 'The key or directory.' },
    before: { ...integer(1), description: 'Only events with a lower index.' },
    limit: { ...integer(1, 10_000), default: 100, description: 'Events on a page.' },
    quorum: { ...FLAG, description: 'Include every write that was acknowledged before.' },
  }),
  response: { 200: indexedResponseOf('One page.', ['HistoryPage']), ...READ_ERRORS },
}

export interface RevertBody {
  readonly index: number
  readonly note?: string
  readonly dryRun?: boolean
}

const index = { ...integer(1), description: 'The change, or any change of the transaction.' }
export const REVERT = {
  tags: ['changes'],
  operationId: 'revert',
  summary: 'Take back a change or a transaction',
  body: { title: 'Revert', ...closedObject({ index, note: NOTE, dryRun: FLAG }, 'index') },
  response: {
    200: indexedResponseOf('The new transaction. With `dryRun`, what it would change.', ['Committed', 'RevertPlan']),
    ...WRITE_ERRORS,
  },
}

/**
 * Throws if Node.js is too old. Every entry point imports this first, since modules run in the order of their imports.
 */
import { unsupportedNodeMessage } from '../platform/node-version.ts'

const reason = unsupportedNodeMessage()
if (reason !== undefined) throw Object.assign(new Error(reason), { code: 'MUSTER_NODE_TOO_OLD' })

/**
 * Refuses to be imported by a Node.js that is too old. The first import of every entry: modules are run in the order of their imports.
 */
import { unsupportedNodeMessage } from '../platform/node-version.ts'

const reason = unsupportedNodeMessage()
if (reason !== undefined) throw Object.assign(new Error(reason), { code: 'MUSTER_NODE_TOO_OLD' })

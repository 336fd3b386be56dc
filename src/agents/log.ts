/** The logging interface of an agent. The CLI passes a pino logger, and a program may pass its own. */
import type { Log } from '../platform/logger.ts'

/** A subset of pino's logger interface. */
export type AgentLog = Omit<Log, 'error'>

/** A logger that discards everything. */
export const SILENT_LOG: AgentLog = { debug() {}, info() {}, warn() {} }

/** The log of an agent, as a port: the command gives it pino's, and a program may give its own. */
import type { Log } from '../platform/logger.ts'

/** Where an agent tells what it does. As pino's loggers. */
export type AgentLog = Omit<Log, 'error'>

/** Tells nobody. */
export const SILENT: AgentLog = { debug() {}, info() {}, warn() {} }

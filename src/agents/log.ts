/** The log of an agent, as a port: the command gives it pino's, and a program may give its own. */

/** Where an agent tells what it does. As pino's loggers. */
export interface AgentLog {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
}

/** Tells nobody. */
export const SILENT: AgentLog = { debug() {}, info() {}, warn() {} }

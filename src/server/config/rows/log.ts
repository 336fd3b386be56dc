/**
 * Logging options.
 */
import { optionGroup } from '../option.ts'

export const LOG_ROWS = optionGroup('Log', {
  logLevel: {
    flag: 'log-level',
    kind: 'choice',
    placeholder: 'LEVEL',
    defaultValue: 'info',
    choices: ['debug', 'info', 'warn', 'error', 'fatal'],
    aliases: { panic: 'fatal', dpanic: 'fatal', warning: 'warn' },
    help: 'The least severe level that is logged.',
  },
  logFormat: {
    flag: 'log-format',
    kind: 'choice',
    placeholder: 'FORMAT',
    defaultValue: 'pretty',
    choices: ['pretty', 'json'],
    aliases: { console: 'pretty' },
    help: 'The form of log lines: pretty, for people, or json, one object per line, for a log collector.',
  },
  logOutput: {
    flag: 'log-outputs',
    kind: 'output',
    placeholder: 'WHERE',
    defaultValue: 'stderr',
    help: 'Where log lines go: stderr, stdout, or the path of a file to append to. If there are several, the first counts.',
  },
})

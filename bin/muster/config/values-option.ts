/**
 * Whether `muster apply` and `muster revert` print values. Any value may be a secret, and their output often ends up in a pipeline's log.
 * So values are printed only on a terminal, or on request.
 */
import process from 'node:process'
import type { Command } from 'commander'

export function addValuesOptions(command: Command): Command {
  // Some CI systems give their jobs a terminal, and record it.
  const isInteractive = process.stdout.isTTY === true && process.stderr.isTTY === true && !process.env['CI']
  return command
    .option('--values', 'show values too (default: only on a terminal, and not if CI is set)')
    .option('--no-values', 'show only the names of keys')
    .hook('preAction', () => void command.setOptionValue('values', command.getOptionValue('values') ?? isInteractive))
}

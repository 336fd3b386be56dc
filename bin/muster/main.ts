/**
 * The CLI's main function, and the table that maps each command to the file that implements it.
 *
 * A file is imported only when its command is used, because startup is most of the cost of a short command. `cli/dispatch.ts` parses the
 * arguments, and `cli/overview.ts` orders the commands in the help.
 */
import process from 'node:process'
import { Command } from 'commander'
import { printableLines } from '../../src/platform/printable.ts'
import { ignoreHangupOffTerminal } from '../../src/platform/terminal.ts'
import { addGlobalOptions } from './cli/connection.ts'
import { type CommandFile, dispatch, withAllCommands } from './cli/dispatch.ts'
import { setHintContext } from './cli/hints.ts'

const COMMAND_FILES: readonly CommandFile[] = [
  {
    commands: ['get', 'set', 'mk', 'update', 'rm', 'ls', 'mkdir', 'setdir', 'updatedir', 'rmdir'],
    add: async (program) => (await import('./keys/keys.ts')).addKeyCommands(program),
  },
  {
    commands: ['watch', 'exec-watch'],
    add: async (program) => (await import('./keys/watch.ts')).addWatchCommands(program),
  },
  { commands: ['status'], add: async (program) => (await import('./cluster/status.ts')).addStatus(program) },
  {
    commands: ['cluster-health'],
    add: async (program) => (await import('./cluster/cluster-health.ts')).addClusterHealth(program),
  },
  {
    commands: ['member'],
    add: async (program) => (await import('./cluster/members.ts')).addMemberCommands(program),
  },
  { commands: ['user'], add: async (program) => (await import('./users/users.ts')).addUserCommands(program) },
  {
    commands: ['role', 'auth'],
    add: async (program) => (await import('./users/roles.ts')).addRoleCommands(program),
  },
  {
    commands: ['token'],
    add: async (program) => (await import('./users/tokens.ts')).addTokenCommands(program),
  },
  { commands: ['access'], add: async (program) => (await import('./users/access.ts')).addAccess(program) },
  { commands: ['service'], add: async (program) => (await import('./users/services.ts')).addServiceCommands(program) },
  { commands: ['whoami'], add: async (program) => (await import('./users/whoami.ts')).addWhoami(program) },
  { commands: ['init'], add: async (program) => (await import('./init/init.ts')).addInit(program) },
  { commands: ['purge'], add: async (program) => (await import('./config/purge.ts')).addPurge(program) },
  { commands: ['console'], add: async (program) => (await import('./cluster/console.ts')).addConsole(program) },
  { commands: ['backup'], add: async (program) => (await import('./backups/backup.ts')).addBackup(program) },
  {
    commands: ['healthcheck', 'endpoint'],
    add: async (program) => (await import('./cluster/healthcheck.ts')).addHealthcheck(program),
  },
  { commands: ['import'], add: async (program) => (await import('./transfer/import.ts')).addImport(program) },
  { commands: ['apply'], add: async (program) => (await import('./config/apply.ts')).addApply(program) },
  {
    commands: ['history', 'revert'],
    add: async (program) => (await import('./config/history.ts')).addHistoryCommands(program),
  },
  { commands: ['rollout'], add: async (program) => (await import('./config/rollout.ts')).addRollout(program) },
  { commands: ['render'], add: async (program) => (await import('./render/render.ts')).addRender(program) },
  { commands: ['env'], add: async (program) => (await import('./programs/env.ts')).addEnv(program) },
  { commands: ['snapshot'], add: async (program) => (await import('./backups/snapshot.ts')).addSnapshot(program) },
  { commands: ['export'], add: async (program) => (await import('./transfer/export.ts')).addExport(program) },
  { commands: ['register'], add: async (program) => (await import('./services/register.ts')).addRegister(program) },
  {
    commands: ['registrator'],
    add: async (program) => (await import('./services/registrator.ts')).addRegistrator(program),
  },
  { commands: ['discover'], add: async (program) => (await import('./services/discover.ts')).addDiscover(program) },
  {
    commands: ['drain', 'undrain'],
    add: async (program) => (await import('./services/drain.ts')).addDrainCommands(program),
  },
  {
    commands: ['ambassador'],
    add: async (program) => (await import('./services/ambassador.ts')).addAmbassador(program),
  },
  { commands: ['expire'], add: async (program) => (await import('./services/expire.ts')).addExpire(program) },
  { commands: ['dns'], add: async (program) => (await import('./services/dns.ts')).addDns(program) },
  { commands: ['agent'], add: async (program) => (await import('./services/agent.ts')).addAgent(program) },
  { commands: ['run'], add: async (program) => (await import('./programs/run.ts')).addRun(program) },
  {
    commands: ['deregister'],
    add: async (program) => (await import('./services/deregister.ts')).addDeregister(program),
  },
  { commands: ['lock'], add: async (program) => (await import('./locks/lock.ts')).addLock(program) },
  { commands: ['elect'], add: async (program) => (await import('./locks/elect.ts')).addElect(program) },
  {
    commands: ['completion'],
    add: async (program) => (await import('./completion/completion.ts')).addCompletion(program, fullProgram),
  },
]

export async function main(): Promise<void> {
  if (process.pid === 1) await (await import('../../src/platform/supervisor/init-process.ts')).actAsInit(true)
  ignoreHangupOffTerminal()
  setHintContext({})
  await dispatch(makeProgram, COMMAND_FILES, process.argv.slice(2))
}

/** Creates the commander program with all commands loaded. */
export function fullProgram(): Promise<Command> {
  return withAllCommands(makeProgram(), COMMAND_FILES)
}

function makeProgram(): Command {
  const program = new Command('muster')
    .description('The command-line client of muster. It also works with the v2 API of etcd.')
    .usage('[options] COMMAND')
    .enablePositionalOptions()
    .helpOption('-h, --help', 'show help')
    .version('', '-v, --version', 'print the version')
    .configureOutput({ outputError: (text, write) => write(printableLines(text)) })
    .exitOverride((reason) => process.exit(reason.exitCode === 0 ? 0 : 2))
  return addGlobalOptions(program)
}

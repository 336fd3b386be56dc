/**
 * `muster completion`: prints a shell completion script. This file collects the commands and options from commander, and `scripts.ts`
 * generates the scripts.
 */
import process from 'node:process'
import { Argument, type Command, type Option } from 'commander'
import { formatExamples } from '../etcdctl/command.ts'
import { type CompletionCommand, type CompletionOption, SCRIPT_GENERATORS } from './scripts.ts'

const HELP = `
Bash:  source <(muster completion bash)                       in ~/.bashrc
Zsh:   muster completion zsh >"\${fpath[1]}/_muster"            once, then restart zsh
Fish:  muster completion fish >~/.config/fish/completions/muster.fish
${formatExamples('completion bash', 'completion bash etcdctl')}
The second one is for alias etcdctl=muster.`

/** @param loadFullProgram Returns a program with all commands loaded, which the scripts are generated from. */
export function addCompletion(program: Command, loadFullProgram: () => Promise<Command>): void {
  program
    .command('completion')
    .description('print a completion script for bash, zsh or fish')
    .addArgument(new Argument('<shell>', 'bash, zsh or fish').choices(Object.keys(SCRIPT_GENERATORS)))
    .argument('[name]', 'the name under which the tool is called', parseProgramName, 'muster')
    .addHelpText('after', HELP)
    .action(async (shell: keyof typeof SCRIPT_GENERATORS, name: string) => {
      process.stdout.write(SCRIPT_GENERATORS[shell](collectCommands(await loadFullProgram()), name))
    })
}

function parseProgramName(text: string): string {
  if (/^[\w.-]+$/.test(text)) return text
  throw new Error(`a command's name has letters, digits, ".", "_" and "-" only, found ${JSON.stringify(text)}`)
}

/** Lists the program itself and all its commands, recursively. */
function collectCommands(program: Command): readonly CompletionCommand[] {
  const globalOptions = visibleOptions(program)
  const found: CompletionCommand[] = []
  const visit = (command: Command, path: string): void => {
    const commandOptions = command === program ? [] : visibleOptions(command)
    const names = new Set(commandOptions.flatMap(({ names: ownNames }) => ownNames))
    found.push({
      path,
      description: command.description(),
      commands: command.commands.map((subcommand) => ({
        name: subcommand.name(),
        description: subcommand.description(),
      })),
      options: [
        ...commandOptions,
        ...globalOptions.filter(({ names: globalNames }) => !globalNames.some((name) => names.has(name))),
        HELP_OPTION,
      ],
    })
    for (const subcommand of command.commands)
      visit(subcommand, path === '' ? subcommand.name() : `${path} ${subcommand.name()}`)
  }
  visit(program, '')
  return found
}

const HELP_OPTION: CompletionOption = {
  names: ['-h', '--help'],
  description: 'show help',
  valueKind: 'none',
  formats: '',
}

function visibleOptions(command: Command): readonly CompletionOption[] {
  return command.options.filter(({ hidden }) => !hidden).map(optionOf)
}

function optionOf(option: Option): CompletionOption {
  const names = [option.short, option.long].filter((name) => name !== undefined)
  const value = valueOfOption(option)
  const { description } = option
  // The option's description lists the formats, as in "table, json or env (default: table)".
  const formats = value === 'format' ? description.replace(/ \(.*/, '').replace(/,| or/g, '') : ''
  return { names, description, valueKind: value, formats }
}

function valueOfOption({ flags, required, optional, long }: Option): CompletionOption['valueKind'] {
  if (!required && !optional) return 'none'
  if (/<(FILE|DIR|PATH)>/.test(flags) && long !== '--path') return 'file'
  return long === '--output' ? 'format' : 'any'
}

/**
 * Generates completion scripts for bash, zsh and fish from the commands and options that `completion.ts` collects.
 */

/** One command, or the program itself, which has an empty path. */
export interface CompletionCommand {
  /** For example `member list`. */
  readonly path: string
  readonly description: string
  readonly commands: readonly CompletionSubcommand[]
  readonly options: readonly CompletionOption[]
}

export interface CompletionSubcommand {
  readonly name: string
  readonly description: string
}

export interface CompletionOption {
  /** The names with their dashes. The short name comes first. */
  readonly names: readonly string[]
  readonly description: string
  readonly valueKind: 'none' | 'any' | 'file' | 'format'
  /** The accepted formats, separated by spaces. Empty unless `valueKind` is `format`. */
  readonly formats: string
}

/** The script generator for each shell. Its `name` argument is the name under which the CLI is invoked. */
export const SCRIPT_GENERATORS = { bash, zsh, fish } as const

function bash(commands: readonly CompletionCommand[], name: string): string {
  const functionName = `_${name.replace(/\W/g, '_')}_complete`
  const cases = commands.map(({ path, commands: subcommands, options }) => {
    const words = [...subcommands.map((command) => command.name), ...longNames(options)].join(' ')
    return `    ${shellQuote(path)}) words=${shellQuote(words)} ;;`
  })
  const paths = commands.filter(({ path }) => path !== '').map(({ path }) => shellQuote(path))
  const valueOptions = namesOfValueOptions(commands)
  return `# Completes ${name} in bash. Made by: muster completion bash
${functionName}() {
  local current=\${COMP_WORDS[COMP_CWORD]} before=\${COMP_WORDS[COMP_CWORD-1]} path='' words='' word at skip=''
  for ((at = 1; at < COMP_CWORD; at++)); do
    word=\${COMP_WORDS[at]}
    if [[ -n $skip ]]; then skip=''; continue; fi
    [[ $word == -- ]] && return
    case $word in
    ${valueOptions.join('|')}) skip=1 ;;
    -*) ;;
    *)
      case "\${path:+$path }$word" in
      ${paths.join('|')}) path="\${path:+$path }$word" ;;
      esac
      ;;
    esac
  done
  case $before in
    -o|--output)
      case $path in
${formatCases(commands).join('\n')}
      esac
      ;;&
    ${filePatterns(commands).join('|')}) COMPREPLY=($(compgen -f -- "$current")); return ;;
    ${valueOptions.join('|')}) return ;;
  esac
  case $path in
${cases.join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F ${functionName} ${name}
`
}

function zsh(commands: readonly CompletionCommand[], name: string): string {
  const functionName = `_${name.replace(/\W/g, '_')}`
  const cases = commands.map(({ path, commands: subcommands, options }) => {
    const words = subcommands.map((command) => shellQuote(`${command.name}:${command.description}`)).join(' ')
    const specs = options.flatMap((option) => option.names.map((flag) => shellQuote(zshSpec(flag, option))))
    return `    ${shellQuote(path)})
      commands=(${words})
      options=(${specs.join(' ')})
      ;;`
  })
  const paths = commands.filter(({ path }) => path !== '').map(({ path }) => shellQuote(path))
  return `#compdef ${name}
# Completes ${name} in zsh. Made by: muster completion zsh
${functionName}() {
  local -a commands options
  local path_='' word skip=''
  for word in \${words[2,CURRENT-1]}; do
    if [[ -n $skip ]]; then skip=''; continue; fi
    case $word in
    ${namesOfValueOptions(commands).join('|')}) skip=1; continue ;;
    esac
    case "\${path_:+$path_ }$word" in
    ${paths.join('|')}) path_="\${path_:+$path_ }$word" ;;
    esac
  done
  case $path_ in
${cases.join('\n')}
  esac
  if (( \${#commands} )) && [[ -z $skip && \${words[CURRENT]} != -* ]]; then
    _describe -t commands command commands
  else
    _arguments -S $options '*:argument:_files'
  fi
}
if [[ $funcstack[1] == ${functionName} ]]; then ${functionName} "$@"; else compdef ${functionName} ${name}; fi
`
}

function zshSpec(flag: string, { description, valueKind, formats }: CompletionOption): string {
  const text = description.replace(/[[\]:]/g, (char) => `\\${char}`)
  const argument = { none: '', any: ':value: ', file: ':file:_files', format: `:format:(${formats})` }[valueKind]
  return `${flag}[${text}]${argument}`
}

function fish(commands: readonly CompletionCommand[], name: string): string {
  const lines = commands.flatMap(({ path, commands: subcommands, options }) => {
    const condition = path === '' ? '__fish_use_subcommand' : path.split(' ').map(fishSeenCondition).join('; and ')
    const subcommandCondition =
      path === ''
        ? condition
        : `${condition}; and not __fish_seen_subcommand_from ${subcommands.map((one) => one.name).join(' ')}`
    return [
      ...subcommands.map(
        (command) =>
          `complete -c ${name} -f -n ${shellQuote(subcommandCondition)} -a ${command.name} -d ${shellQuote(command.description)}`,
      ),
      ...options.map((option) => `complete -c ${name} -n ${shellQuote(condition)} ${fishOption(option)}`),
    ]
  })
  return `# Completes ${name} in fish. Made by: muster completion fish\n${lines.join('\n')}\n`
}

function fishSeenCondition(word: string): string {
  return `__fish_seen_subcommand_from ${word}`
}

function fishOption({ names, description, valueKind, formats }: CompletionOption): string {
  const flags = names.map((name) => (name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`)).join(' ')
  const argument = { none: '', any: ' -x', file: ' -r -F', format: ` -x -a ${shellQuote(formats)}` }[valueKind]
  return `${flags}${argument} -d ${shellQuote(description)}`
}

/** The bash `case` branches that complete each command's output formats. */
function formatCases(commands: readonly CompletionCommand[]): readonly string[] {
  return commands.flatMap(({ path, options }) => {
    const formats = options.find(({ valueKind }) => valueKind === 'format')?.formats
    if (formats === undefined) return []
    return [`      ${shellQuote(path)}) COMPREPLY=($(compgen -W ${shellQuote(formats)} -- "$current")); return ;;`]
  })
}

/** Returns all names of the options that take a value. */
function namesOfValueOptions(commands: readonly CompletionCommand[]): readonly string[] {
  const valueOptions = commands.flatMap(({ options }) => options.filter(({ valueKind }) => valueKind !== 'none'))
  return [...new Set(valueOptions.flatMap(({ names }) => names))]
}

function longNames(options: readonly CompletionOption[]): readonly string[] {
  return options.map(({ names }) => names.at(-1) as string)
}

/** Returns the names of the options that take a file. `--output` takes one only in `export`. */
function filePatterns(commands: readonly CompletionCommand[]): readonly string[] {
  const files = commands.flatMap(({ options }) => options.filter(({ valueKind }) => valueKind === 'file'))
  return [...new Set(files.flatMap(({ names }) => names))]
}

/** Quotes text for all three shells. Backslashes are replaced, because fish interprets them even inside single quotes. */
function shellQuote(text: string): string {
  return `'${text.replaceAll("'", '’').replaceAll('\\', '/')}'`
}

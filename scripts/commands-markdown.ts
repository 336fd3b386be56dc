/** The text of `docs/commands.md`: every command of `muster`, from the declarations that also make its `--help`. */
import { type Command, Help } from 'commander'
import { COMMAND_GROUPS } from '../bin/muster/cli/overview.ts'
import { fullProgram } from '../bin/muster/main.ts'
import { VARIABLES_READ, VARIABLES_SET } from './command-variables.ts'

const INTRODUCTION = `# Commands of muster

This page lists every command of \`muster\` with its arguments and options. \`muster COMMAND --help\` prints the same for one command.
The [options of every command](#options-of-every-command) and the [environment variables](#environment-variables) are at the end.

[The \`muster\` command](tool.md) explains connections, output and exit statuses. The server has [its own options](options.md).`

const ORIGIN = '<!-- Generated from bin/muster/ and scripts/command-variables.ts by `npm run fix`. -->'

const help = new Help()

export async function renderCommandsPage(): Promise<string> {
  const program = await fullProgram()
  const named = (name: string) => program.commands.filter((command) => command.name() === name)
  const jobs = COMMAND_GROUPS.map(([job, names]) => ({ job, commands: names.flatMap(named) }))
  const contents = jobs.flatMap(({ job, commands }) =>
    commands.map((command, at) => [at === 0 ? job : '', ...summaryRow(command)]),
  )
  const blocks = [
    INTRODUCTION,
    table(['Job', 'Command', 'What it does'], contents),
    ...jobs.flatMap(({ job, commands }) => [`## ${job}`, ...commands.flatMap((one) => commandBlocks(one, '###'))]),
    '## Options of every command',
    'Write these before or after the name of a command, with one dash or two.',
    optionTable(program),
    '## Environment variables',
    'An option overrides its variables. Of the variables in one row, the first that is set is used. An empty one counts as not set.',
    variableTable(VARIABLES_READ),
    '### Variables for the program that muster runs',
    variableTable(VARIABLES_SET),
    ORIGIN,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

function commandBlocks(command: Command, heading: string): readonly string[] {
  const args = command.registeredArguments.map((one) => [code(one.name()), prose(help.argumentDescription(one))])
  return [
    `${heading} ${code(fullName(command))}`,
    `${prose(command.description().replace(/^./, (first) => first.toUpperCase()))}.`,
    fenced(help.commandUsage(command)),
    table(['Command', 'What it does'], command.commands.map(summaryRow)),
    table(['Argument', 'Meaning'], args),
    optionTable(command),
    ...notesOf(command).split('\n\n').map(noteBlock),
    ...command.commands.flatMap((below) => commandBlocks(below, `${heading}#`)),
  ]
}

function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`
}

function summaryRow(command: Command): readonly string[] {
  return [`[${code(command.name())}](#${fullName(command).replaceAll(' ', '-')})`, prose(command.description())]
}

/** With the options that `--help` hides, which exist for the scripts of other tools. Those that mean the same share a row. */
function optionTable({ options }: Command): string {
  const byMeaning = Map.groupBy(options, (option) => help.optionDescription(option))
  const rows = [...byMeaning].map(([meaning, same]) => [
    same.map(({ flags }) => code(flags)).join(', '),
    prose(meaning),
  ])
  return table(['Option', 'Meaning'], rows)
}

function variableTable(variables: Readonly<Record<string, string>>): string {
  const rows = Object.entries(variables).map(([names, meaning]) => [names.split(' ').map(code).join(', '), meaning])
  return table(['Variables', 'Meaning'], rows)
}

/** What `addHelpText` has added. commander has no getter for it, so this prints the help without its own part. */
function notesOf(command: Command): string {
  const parts: string[] = []
  command.configureHelp({ formatHelp: () => '' })
  command.configureOutput({ writeOut: (part) => parts.push(part) }).outputHelp()
  return parts.join('').trim()
}

/** A paragraph with indented lines or columns keeps its layout. */
function noteBlock(paragraph: string): string {
  const [title, ...lines] = paragraph.split('\n')
  if (title === 'Examples:') return `${title}\n\n${fenced(lines.map((line) => line.replace(/^ {2}/, '')).join('\n'))}`
  return paragraph.includes('  ') ? fenced(paragraph) : prose(paragraph)
}

/** Text for a terminal as Markdown: flags and URLs become code, pages become links, and nothing else is taken for markup. */
function prose(text: string): string {
  return text
    .split(/((?<![\w-])--[a-z][\w-]*|\b\w+:\/\/[^\s,;)]*[^\s,;).])/)
    .map((part, at) => (at % 2 === 1 ? code(part) : part.replace(/[<*$\\]|\b_|_\b/g, '\\$&')))
    .join('')
    .replace(/\bdocs\/([\w-]+\.md)/g, '[$1]($1)')
}

function code(text: string): string {
  return `\`${text}\``
}

function fenced(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``
}

/** Empty without rows. */
function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return rows.length === 0 ? '' : [line(titles), `${'|---'.repeat(titles.length)}|`, ...rows.map(line)].join('\n')
}

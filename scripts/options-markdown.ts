/**
 * The text of `docs/options.md`: every option, and every flag of etcd that is not one of them, with what it meets.
 */
import { shownDefault } from '../src/server/config/command-line.ts'
import { OBSOLETE_FLAGS, type ObsoleteFlag } from '../src/server/config/obsolete.ts'
import { type Option, variableOf } from '../src/server/config/option.ts'
import { OPTION_ROWS } from '../src/server/config/options.ts'

const INTRODUCTION = `# Options of musterd

Each option is a flag, a \`MUSTER_\` variable and an \`ETCD_\` variable:

\`\`\`text
musterd --name a --data-dir /var/lib/musterd
MUSTER_NAME=a MUSTER_DATA_DIR=/var/lib/musterd musterd
\`\`\`

| Question | Answer |
|---|---|
| Which one counts? | The flag, then the \`MUSTER_\` variable, then the \`ETCD_\` variable, then the default. With \`--config-file\`, only what is in that file |
| How are flags written? | \`--name a\`, \`--name=a\`, or with one dash, as in Go. Of a repeated flag the last value counts, with a warning |
| How are durations written? | In milliseconds, or with a unit: \`1500\` or \`1.5s\` |
| An empty variable? | Counts as not set |
| An unknown variable with one of these prefixes? | Is reported and ignored |
| An unknown flag, or a value that cannot be read? | musterd ends with status 2; with status 1 if the value came from a variable |
| A value that breaks a rule? | musterd ends with status 1. In all these cases standard error has one sentence that says why |
| How large may files be? | A file of options 262,144 characters, with at most 1,000 keys in one map; each file of certificates 16 MiB |
`

const ORIGIN = '<!-- Generated from src/server/config/rows/ and src/server/config/obsolete.ts by `npm run fix`. -->\n'

export function renderOptionsPage(): string {
  const groups = [...new Set(OPTION_ROWS.map(([, option]) => option.group))]
  const sections = groups.map((group) => {
    const rows = OPTION_ROWS.filter(([, option]) => option.group === group)
    return `## ${group}\n\n${rows.map(([, option]) => renderOption(option)).join('\n')}`
  })
  return `${INTRODUCTION}\n${sections.join('\n')}\n${renderObsolete()}\n${ORIGIN}`
}

function renderOption(option: Option): string {
  const { flag, placeholder, unit, min, max, choices, scope, help } = option
  const lines = [
    `### \`--${flag} ${placeholder}\``,
    '',
    help,
    '',
    `- Variables: \`${variableOf(flag, 'MUSTER_')}\`, \`${variableOf(flag, 'ETCD_')}\``,
    `- Default: ${shownDefault(option)}`,
  ]
  if (choices !== undefined) lines.push(`- One of: ${choices.join(', ')}`)
  if (min !== undefined && max !== undefined) lines.push(`- Range: ${min} to ${max} ${unit ?? ''}`.trimEnd())
  if (scope === 'cluster') lines.push('- Must be the same on all members: they refuse a member with another value')
  return `${lines.join('\n')}\n`
}

function renderObsolete(): string {
  return `## Flags of etcd that are not options of muster

Old command lines keep working: musterd knows all flags of etcd 0.4.6, 2.3 and 3.4, and their \`ETCD_\` variables.

${obsoleteTable('translated', 'Accepted with a warning, as other options', 'Read as')}
${obsoleteTable('renamed', 'Accepted with a warning, under another name', 'Read as')}
${obsoleteTable('file', 'Files of options', 'What')}
${obsoleteTable('ignored', 'Accepted with a warning, without effect', 'Why')}
${obsoleteTable('refused', 'Refused, because going on would do harm', 'Why')}`
}

function obsoleteTable(fate: ObsoleteFlag['fate'], title: string, column: string): string {
  const rows = OBSOLETE_FLAGS.filter((row) => row.fate === fate).sort((a, b) => (a.flag < b.flag ? -1 : 1))
  const lines = rows.map(({ flag, note }) => {
    const text = fate === 'renamed' ? `--${note}` : note
    return `| \`--${flag}\` | ${text.replace(/--[a-z-]+/g, '`$&`')} |`
  })
  return `### ${title}\n\n| Flag | ${column} |\n|---|---|\n${lines.join('\n')}\n`
}

/**
 * The text of `docs/options.md`: every option, and every flag of etcd that is not one of them, with what it meets.
 */
import { formatDefault } from '../src/server/config/command-line.ts'
import { OBSOLETE_FLAGS, type ObsoleteFlag } from '../src/server/config/obsolete.ts'
import type { Option } from '../src/server/config/option.ts'
import { OPTION_ROWS } from '../src/server/config/options.ts'

const INTRODUCTION = `# Options of musterd

Each option is a flag, a \`MUSTER_\` variable and an \`ETCD_\` variable. A variable has the flag's name in upper case, with \`_\` for \`-\`:

\`\`\`text
musterd --name a --data-dir /var/lib/musterd
MUSTER_NAME=a MUSTER_DATA_DIR=/var/lib/musterd musterd
\`\`\`

- A flag wins over a \`MUSTER_\` variable, and that over an \`ETCD_\` variable. If \`--config-file\` names a YAML file, all other flags and
  variables are ignored, and one that asks for protection is an error. If it names a folder from \`muster init\`, flags and \`MUSTER_\` variables override the folder.
- Write \`--name a\` or \`--name=a\`, with two dashes or one. If you repeat a flag, its last value is used, with a warning.
- Durations are in milliseconds, or have a unit: \`1500\` or \`1.5s\`.
- An empty variable counts as not set. An unknown one with these prefixes is reported and ignored.
- An unknown flag, or a flag whose value cannot be read, ends musterd with status 2. Any other invalid setting ends it with status 1.
- A file of options may have 262,144 characters, and 1,000 keys in one map. A file of certificates may have 16 MiB.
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
  const { flag, placeholder, unit, min, max, choices, isClusterWide, help } = option
  const lines = [`### \`--${flag} ${placeholder}\``, '', help, '', `- Default: ${formatDefault(option)}`]
  if (choices !== undefined) lines.push(`- One of: ${choices.join(', ')}`)
  if (min !== undefined && max !== undefined) lines.push(`- Range: ${min} to ${max} ${unit ?? ''}`.trimEnd())
  if (isClusterWide) lines.push('- Must be the same on all members: they refuse a member with another value')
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

/** Flags with the same note share a row. */
function obsoleteTable(fate: ObsoleteFlag['handling'], title: string, column: string): string {
  const rows = OBSOLETE_FLAGS.filter((row) => row.handling === fate).sort((a, b) => (a.flag < b.flag ? -1 : 1))
  const lines = [...Map.groupBy(rows, ({ note }) => note)].map(([note, alike]) => {
    const text = fate === 'renamed' ? `--${note}` : note
    const flags = alike.map(({ flag }) => `\`--${flag}\``).join(', ')
    return `| ${flags} | ${text.replace(/--[a-z-]+/g, '`$&`')} |`
  })
  return `### ${title}\n\n| Flag | ${column} |\n|---|---|\n${lines.join('\n')}\n`
}

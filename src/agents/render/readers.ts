/**
 * Groups the files that the same program reads.
 *
 * Two resources have the same reader if they have the same `reload_cmd`, signal the same process, or have the same check of the files at
 * their destinations.
 */
import { checksStagedFile } from './check-command.ts'
import { targetsChild } from './reload.ts'
import type { TemplateResource } from './resource.ts'
import type { JobSettings } from './template-job.ts'

/** Returns identifiers of the programs that read the file. Empty if no program is notified of it. */
export function readersOf({ reload, checkCommand }: TemplateResource, settings: JobSettings): readonly string[] {
  if (settings.syncOnly || settings.noop) return []
  const isShared = checkCommand !== undefined && !checksStagedFile(checkCommand) && !checkCommand.includes('{{')
  const readers = {
    command: reload.command,
    pidFile: reload.pidFile,
    container: reload.container,
    check: isShared ? checkCommand : undefined,
    child: settings.reloadPorts.notifyChild !== undefined && targetsChild(reload) ? '' : undefined,
  }
  return Object.entries(readers).flatMap(([kind, name]) => (name === undefined ? [] : [`${kind} ${name}`]))
}

/** Keeps the order of the items, both within each group and among the groups. */
export function groupByReaders<Item>(items: readonly Item[], readers: (item: Item) => readonly string[]): Item[][] {
  /** A union-find forest: each position points to an earlier one in the same group, and the first points to itself. */
  const parents = items.map((_, at) => at)
  const rootOf = (at: number): number => (parents[at] === at ? at : rootOf(parents[at] as number))
  const rootByReader = new Map<string, number>()
  for (const [at, item] of items.entries()) {
    for (const reader of readers(item)) {
      const both = [rootOf(at), rootOf(rootByReader.get(reader) ?? at)]
      parents[Math.max(...both)] = Math.min(...both)
      rootByReader.set(reader, Math.min(...both))
    }
  }
  return [...Map.groupBy(items, (_, at) => rootOf(at)).values()]
}

/**
 * Which files belong together: those that the same program reads.
 *
 * Owns: the rule. Two resources have the same reader if they have the same `reload_cmd`, signal the same process, or have the same check of
 * the files in place.
 */
import { looksBeside } from './check-command.ts'
import { meansChild } from './reload.ts'
import type { TemplateResource } from './resource.ts'
import type { JobSettings } from './template-job.ts'

/** Empty: nobody is told of the file. */
export function readersOf({ reload, checkCommand }: TemplateResource, settings: JobSettings): readonly string[] {
  if (settings.syncOnly || settings.noop) return []
  const isShared = checkCommand !== undefined && !looksBeside(checkCommand) && !checkCommand.includes('{{')
  const readers = {
    command: reload.command,
    pidFile: reload.pidFile,
    container: reload.container,
    check: isShared ? checkCommand : undefined,
    child: settings.reloadPorts.tellChild !== undefined && meansChild(reload) ? '' : undefined,
  }
  return Object.entries(readers).flatMap(([kind, name]) => (name === undefined ? [] : [`${kind} ${name}`]))
}

/** Each group keeps the order of the resources, and so do the groups. */
export function groupByReaders<Item>(items: readonly Item[], readers: (item: Item) => readonly string[]): Item[][] {
  /** Positions lead to earlier ones of the same group, and the first to itself. */
  const earlier = items.map((_, at) => at)
  const firstOf = (at: number): number => (earlier[at] === at ? at : firstOf(earlier[at] as number))
  const firstWith = new Map<string, number>()
  for (const [at, item] of items.entries()) {
    for (const reader of readers(item)) {
      const both = [firstOf(at), firstOf(firstWith.get(reader) ?? at)]
      earlier[Math.max(...both)] = Math.min(...both)
      firstWith.set(reader, Math.min(...both))
    }
  }
  return [...Map.groupBy(items, (_, at) => firstOf(at)).values()]
}

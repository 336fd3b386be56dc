/** Prints what a run cost, and its most expensive files. `TEST_COSTS=n` lists n of them. */
import type { Reporter, TestModule } from 'vitest/node'
import type { Cost } from './cost.ts'

const LISTED = Number(process.env['TEST_COSTS'] ?? 10)
const HEADS = ['CPU s', 'in children', 'starts', 'wall s']

export default class CostReporter implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    const rows = files.flatMap((file) => {
      // A file that was skipped, or did not load, has none.
      const cost: Cost | undefined = file.meta().cost
      if (cost === undefined) return []
      const { ownSeconds, childSeconds, starts } = cost
      const figures = [ownSeconds + childSeconds, childSeconds, starts, file.diagnostic().duration / 1000]
      return { name: file.relativeModuleId, figures }
    })
    rows.sort((a, b) => b.figures[0] - a.figures[0])
    const sums = HEADS.map((_, at) => rows.reduce((sum, { figures }) => sum + figures[at], 0))
    const { user, system } = process.cpuUsage()
    const lines = [
      HEADS.map((head) => head.padStart(12)).join(''),
      ...rows.slice(0, LISTED).map(({ figures, name }) => line(figures, name)),
      line(sums, `all files; vitest itself took ${((user + system) / 1e6).toFixed(1)} CPU-seconds more`),
    ]
    console.log(`\n${lines.join('\n')}`)
  }
}

function line(figures: readonly number[], name: string): string {
  return `${figures.map((figure, at) => figure.toFixed(HEADS[at] === 'starts' ? 0 : 1).padStart(12)).join('')}  ${name}`
}

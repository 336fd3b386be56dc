/**
 * Types for scaling curves. A curve varies one parameter from point to point and keeps all others fixed.
 */
import type { Contender } from '../contenders.ts'
import type { Workspace } from '../workspace.ts'

/** One chart of a curve, with a line for each series and each server being compared. */
export interface Panel {
  readonly title: string
  readonly series: readonly {
    /** The key of the value in each `Point` that this series shows. */
    readonly id: string
    /** Empty if the panel has only one series. */
    readonly label: string
  }[]
}

/** The inputs for measuring a point. */
export interface PointContext {
  readonly contender: Contender
  readonly workspace: Workspace
  /** The duration of the load in one measurement. */
  readonly seconds: number
}

/** The values measured at one point. A value that could not be measured is omitted. */
export type Point = Readonly<Record<string, number>>

export interface Curve {
  /** The name used with `--only` and for the chart's file. */
  readonly name: string
  readonly title: string
  /** The label of the x axis, which names the parameter that varies. */
  readonly xAxisLabel: string
  readonly xValues: readonly number[]
  /** The x values used with `--quick`. */
  readonly quickXValues: readonly number[]
  readonly panels: readonly Panel[]
  /** Measures the points in order. Several points may share a cluster. @throws Error when the load fails. */
  measure(context: PointContext, xValues: readonly number[]): AsyncIterable<Point>
}

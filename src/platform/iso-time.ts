/** Converts between wall time and its ISO 8601 text. Pure folders use these, since they may not name `Date`, which is also a clock. */

export function isoTimeOf(ms: number): string {
  return new Date(ms).toISOString()
}

/** NaN if the text is no time. */
export function msOfIsoTime(text: string): number {
  return Date.parse(text)
}

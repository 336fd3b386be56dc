/** Assigns each member a colour that is the same in all charts and in the table. The colours are defined in `cluster.css`. */

const COLOUR_COUNT = 8
/** Colours are assigned in the order in which members are first shown, so they do not change when a member leaves. */
const colourById = new Map<string, number>()

export function colourClass(id: string): string {
  const colour = colourById.get(id) ?? colourById.size
  colourById.set(id, colour)
  return `colour-${colour % COLOUR_COUNT}`
}

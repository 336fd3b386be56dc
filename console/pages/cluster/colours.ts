/** Assigns each member a colour that is the same in all charts and in the table. */

const COLOURS = [
  'light-dark(#1f63c4, #7db2ff)',
  'light-dark(#b84e00, #f5a45d)',
  'light-dark(#0a7a55, #4fcf9f)',
  'light-dark(#8b3fb0, #d4a0f0)',
  'light-dark(#8a6a00, #e3c34c)',
  'light-dark(#b3265e, #ff90b5)',
  'light-dark(#4b6475, #a8c0cf)',
  'light-dark(#5b7300, #b9d35a)',
]
// The content security policy forbids a `<style>` element, but allows a constructed sheet.
const sheet = new CSSStyleSheet()
for (const [at, colour] of COLOURS.entries()) sheet.insertRule(`.colour-${at} { color: ${colour} }`)
document.adoptedStyleSheets.push(sheet)

/** Colours are assigned in the order in which members are first shown, so they do not change when a member leaves. */
const colourById = new Map<string, number>()

export function colourClass(id: string): string {
  const colour = colourById.get(id) ?? colourById.size
  colourById.set(id, colour)
  return `colour-${colour % COLOURS.length}`
}

/** Formats sizes and ages for display. */

/** Formats a size, such as "1.2 MB". */
export function formatBytes(bytes: number): string {
  const units = ['bytes', 'kB', 'MB', 'GB', 'TB']
  let value = bytes
  let unit = 0
  for (; value >= 1000 && unit < units.length - 1; unit += 1) value /= 1000
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}

/** Formats an age, such as "10 minutes ago". */
export function formatAge(ms: number): string {
  if (ms < 0) return 'in the future by the clock of this machine'
  const seconds = Math.round(ms / 1000)
  if (seconds === 1) return '1 second ago'
  if (seconds < 120) return `${seconds} seconds ago`
  const minutes = Math.round(seconds / 60)
  if (minutes < 120) return `${minutes} minutes ago`
  const hours = Math.round(minutes / 60)
  return hours < 48 ? `${hours} hours ago` : `${Math.round(hours / 24)} days ago`
}

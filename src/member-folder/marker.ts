/** The marker of a bootstrapped cluster. Every command looks for it, so this file imports nothing. */

/** It lies in a member's folder or the admin folder. It holds the cluster token, so it does not apply to another cluster. */
export const BOOTSTRAP_MARKER = 'founded'

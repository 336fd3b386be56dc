/** Makes scrypt cheap in this process. It is CommonJS, so that any Node.js can preload it. See hashes.ts. */
const crypto = require('node:crypto')

const { scrypt } = crypto
exports.mode = 'cheap'

crypto.scrypt = (password, salt, length, options, done) => {
  const cheap = () => scrypt(password, salt, length, { ...options, N: Math.min(options.N, 16) }, done)
  if (exports.mode === 'cheap') cheap()
  else scrypt(password, salt, length, options, exports.mode === 'slow' ? cheap : done)
}
require('node:module').syncBuiltinESMExports()

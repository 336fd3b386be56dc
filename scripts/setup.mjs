/**
 * Set-up of a fresh clone: installs the dependencies when they are missing or older than the lock file, and shows how
 * far it is; makes the web console and the commands when their sources have changed.
 *
 * Plain JavaScript, since the Node.js that starts npm may be too old for anything else; everything after this script runs
 * on the Node.js that `node_modules` pins. Says nothing and costs a few milliseconds when there is nothing to do.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { areCommandsCurrent } from './bundle.mjs'
import { isConsoleCurrent } from './console.mjs'
import { root } from './dist-folder.mjs'

/** npm writes this file last, so it is as old as the whole installation. */
const installed = join(root, 'node_modules', '.package-lock.json')
const lock = join(root, 'package-lock.json')
const pinned = join(root, 'node_modules', 'node', 'bin', process.platform === 'win32' ? 'node.exe' : 'node')

if (!isCurrent()) {
  if (!(await showing(progress(), install()))) fail('npm failed: see the lines above')
  if (!starts()) {
    rmSync(pinned, { force: true })
    fail('no Node.js from the registry runs on this machine: on Linux they need glibc 2.28 or newer')
  }
}

if (!isConsoleCurrent()) make('the web console', 'console.mjs')
// Tests run them. And npm 12 runs no script for `npm install --global .`: it links the commands that it finds.
if (!areCommandsCurrent()) make('the commands', 'bundle.mjs')

/** @param {string} what @param {string} script */
function make(what, script) {
  // On the pinned Node.js: the bundler takes no old one.
  const { status } = spawnSync(pinned, [join(root, 'scripts', script)], { stdio: ['ignore', 'ignore', 'inherit'] })
  if (status !== 0) fail(`${what} could not be made: see the lines above`)
}

function isCurrent() {
  return existsSync(pinned) && existsSync(installed) && statSync(installed).mtimeMs >= statSync(lock).mtimeMs
}

function starts() {
  return spawnSync(pinned, ['--version']).status === 0
}

/** Only the package `node` needs its install script. The others would run on it before anybody knows that it starts. */
async function install() {
  const all = ['--ignore-scripts', '--include=dev', '--include=optional']
  const fetchNode = () => npm('rebuild', 'node', '--ignore-scripts=false')
  if (!((await npm('ci', ...all)) && (await fetchNode()))) return false
  if (starts()) return true
  process.stderr.write(
    '\nThe pinned Node.js does not start, which usually means that libatomic1 is missing. Using Node.js 24.\n',
  )
  // It is first on the path, so npm itself would not start.
  rmSync(pinned, { force: true })
  return (await npm('install', '--no-save', ...all, 'node@24')) && (await fetchNode())
}

/**
 * @param {string[]} args
 * @returns {Promise<boolean>} whether it succeeded
 */
function npm(...args) {
  // The log level is spelt out because `npm run -s` would otherwise hand its silence on and hide what went wrong.
  const quiet = ['--loglevel=error', '--no-progress', '--no-audit', '--no-fund']
  const child = spawn('npm', [...args, ...quiet], { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] })
  return new Promise((done) => {
    child.on('error', () => done(false))
    child.on('exit', (status) => done(status === 0))
  })
}

/**
 * Shows where the work is until it ends: in one line that changes on a terminal, else in a line every few seconds.
 *
 * @template T
 * @param {() => string} describe
 * @param {Promise<T>} work
 */
async function showing(describe, work) {
  const { stderr } = process
  const beganMs = Date.now()
  const seconds = () => `${Math.round((Date.now() - beganMs) / 1000)} s`
  stderr.write('Setting up, which is needed once and takes up to a minute or two\n')
  const show = () =>
    stderr.write(stderr.isTTY ? `\r\u001b[K  ${describe()}, ${seconds()}` : `  ${describe()}, ${seconds()}\n`)
  const timer = setInterval(show, stderr.isTTY ? 250 : 5_000)
  const result = await work
  clearInterval(timer)
  stderr.write(`${stderr.isTTY ? '\r\u001b[K' : ''}  ended after ${seconds()}\n`)
  return result
}

/** What is there of what the lock file lists for this platform. npm unpacks all packages, and then fetches Node.js. */
function progress() {
  const { packages } = JSON.parse(readFileSync(lock, 'utf8'))
  const suits = (/** @type {string[] | undefined} */ list, /** @type {string} */ own) =>
    list === undefined || list.includes(own)
  const wanted = Object.keys(packages).filter((path) => {
    const { os, cpu, libc, optional, peer } = packages[path]
    return (
      path !== '' &&
      !(optional && peer) &&
      suits(os, process.platform) &&
      suits(cpu, process.arch) &&
      suits(libc, 'glibc')
    )
  })
  return () => {
    const there = wanted.filter((path) => existsSync(join(root, path, 'package.json'))).length
    return there < wanted.length
      ? `${there} of ${wanted.length} packages`
      : `all packages, now Node.js ${packages['node_modules/node'].version}`
  }
}

/** @param {string} reason */
function fail(reason) {
  process.stderr.write(`set-up: ${reason}\n`)
  process.exit(1)
}

/** Bugs in `muster init` and in how members treat their folders, with at least one for each rule. */
import type { Bug } from './bug.ts'

const LIVES = 'tests/sim/init/lives.integration.test.ts'
const MEMBER = 'tests/server/folder/folder-keeper.integration.test.ts'

function bug(name: string, file: string, find: string, put: string, test = LIVES): Bug {
  return { name, file: `src/${file}.ts`, find, put, risks: 'data', test }
}

export const INIT_BUGS: readonly Bug[] = [
  bug('init works from an older admin folder', 'init/plan/comparison', "order === 'older'", 'ours.number < 0'),
  bug('init works from a diverged admin folder', 'init/plan/comparison', "order === 'diverged'", 'ours.number < 0'),
  bug(
    "init --force forgets the members' revocations",
    'init/plan/comparison',
    'return keepRevocations(admin)',
    'return',
  ),
  bug(
    'init does not note that the cluster has answered',
    'init/plan/comparison',
    'admin.updateRecord({ isFounded: true })',
    'admin.updateRecord({})',
  ),
  bug(
    'init changes folders within one generation',
    'init/plan/folders',
    'const generation = beginGeneration(admin)',
    'const generation = current?.number ? current : beginGeneration(admin)',
  ),
  bug(
    'init records a generation only after the folders',
    'init/plan/admin-folder',
    'const ahead = isNewGeneration',
    'const ahead = isNewGeneration && seats.length < 0',
  ),
  bug(
    'init erases options that were edited on a machine',
    'init/plan/member-options',
    'of editsOnMachine(admin, spec, options))',
    'of editsOnMachine(admin, spec, options).slice(0, 0))',
  ),
  bug("init --adopt forgets the members' revocations", 'init/plan/adopt', '  keepRevocations(admin)\n', ''),
  bug(
    'a member accepts an older folder',
    'member-folder/acceptance',
    "order === 'older'",
    "order === 'older' && kept.number < 0",
  ),
  bug(
    'a member accepts a diverged folder',
    'member-folder/acceptance',
    "order !== 'diverged'",
    "order !== 'diverged' || offered.number > 0",
  ),
  bug(
    "a member accepts another cluster's folder",
    'member-folder/acceptance',
    "return refusal('it belongs to another cluster', true)",
    'return undefined',
  ),
  bug(
    'a member accepts a partly copied folder',
    'member-folder/files',
    'digestOf(files[name]) !== digests[name]',
    'digests[name] === undefined',
  ),
  bug(
    'generations are ordered by their numbers',
    'member-folder/generation',
    'offered.ancestors.includes(known.id)',
    'offered.number > known.number',
    'tests/member-folder/generation.test.ts',
  ),
  bug(
    'a forced generation also replaces later ones',
    'member-folder/generation',
    'offered.forcedMs > known.createdMs',
    'offered.forcedMs > 0',
    'tests/member-folder/generation.test.ts',
  ),
  bug(
    'a forced generation does not reach a member that was down',
    'member-folder/generation',
    'offered.forcedMs > known.createdMs',
    'offered.forcedMs < 0',
  ),
  bug('all folders of 1.3.0 count as one generation', 'member-folder/files', 'id: idWith(ca),', "id: 'zero',"),
  bug(
    'a restart takes the certificates of a refused folder',
    'server/folder/folder-keeper',
    '(kept ?? offered) : offered',
    '(offered ?? kept) : offered',
    MEMBER,
  ),
  bug(
    'a restart takes the options of a refused folder',
    'server/config/load',
    'addFolder(settings, accepted.settings,',
    'addFolder(settings, parsed.settings,',
    MEMBER,
  ),
  bug(
    'data do not remember their folder',
    'server/start/folder-check',
    'kept?.dataClusterId === raft.identity.clusterId',
    "kept?.dataClusterId === ''",
    MEMBER,
  ),
  bug(
    'a member starts after a failed restore',
    'server/start/open-data',
    '  checkNoUnfinishedRestore(directory)\n',
    '',
    MEMBER,
  ),
  bug(
    'a command does not note that the cluster has answered',
    'init/mark-founded',
    '    markFounded(directory)\n',
    '',
    MEMBER,
  ),
]

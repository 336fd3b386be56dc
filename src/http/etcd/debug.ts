/**
 * `/debug/vars`: the process's command line, memory and Raft status, in etcd's format.
 *
 * Values that only a Go program has are omitted.
 */

import { getHeapStatistics } from 'node:v8'
import type { FastifyInstance } from 'fastify'
import { residentBytes } from '../../platform/supervisor/memory-limit.ts'
import { openFilesMax } from '../../platform/supervisor/open-files-limit.ts'
import { jsonString } from '../keys/json.ts'
import type { MemberPort, RaftView } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'

const PROGRESS_STATES = {
  probe: 'StateProbe',
  replicate: 'StateReplicate',
  snapshot: 'StateSnapshot',
} as const satisfies Record<RaftView['progress'][number]['state'], string>

/** The id that etcd reports when there is no such member. */
const NO_MEMBER_ID = '0'

export async function debugRoutes(app: FastifyInstance, { member }: RouteContext): Promise<void> {
  const limit = openFilesMax()
  // The command line may hold a cluster token or a discovery URL.
  app.get('/debug/vars', { config: { access: 'monitor', bodyBytesMax: 0 } }, (_, reply) => {
    const fields = [
      `"cmdline": [${process.argv.map(jsonString).join(',')}]`,
      ...(Number.isFinite(limit) ? [`"file_descriptor_limit": ${limit}`] : []),
      `"memstats": ${JSON.stringify(memoryStats())}`,
      `"raft.status": ${JSON.stringify(raftStatus(member))}`,
    ]
    reply.type('application/json; charset=utf-8').send(`{\n${fields.join(',\n')}\n}\n`)
  })
}

/** Returns the fields of Go's `runtime.MemStats` that have an equivalent in Node.js, in bytes. */
function memoryStats(): object {
  const { total_heap_size: heapTotal, used_heap_size: heapUsed, external_memory: external } = getHeapStatistics()
  return {
    Alloc: heapUsed + external,
    Sys: residentBytes(),
    HeapAlloc: heapUsed,
    HeapSys: heapTotal,
    HeapIdle: heapTotal - heapUsed,
    HeapInuse: heapUsed,
  }
}

function raftStatus(member: MemberPort): object {
  const { vote, lastIndex, progress } = member.raftView()
  const { state } = member.selfStats()
  const progressById: Record<string, object> = {}
  for (const { id, matchIndex, nextIndex, state: kind } of progress) {
    progressById[id] = { match: matchIndex, next: nextIndex, state: PROGRESS_STATES[kind] }
  }
  // etcd includes the leader itself in the progress table.
  if (state === 'StateLeader') {
    progressById[member.memberId] = { match: lastIndex, next: lastIndex + 1, state: PROGRESS_STATES.replicate }
  }
  return {
    id: member.memberId,
    term: member.raftTerm,
    vote: vote ?? NO_MEMBER_ID,
    commit: member.raftIndex,
    lead: member.leader() ?? NO_MEMBER_ID,
    raftState: state,
    applied: member.appliedIndex,
    progress: Object.fromEntries(Object.entries(progressById).sort(([a], [b]) => (a < b ? -1 : 1))),
    leadtransferee: NO_MEMBER_ID,
  }
}

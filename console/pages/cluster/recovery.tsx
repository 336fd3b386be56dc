/**
 * The steps of "When a majority is lost for good" in `docs/members.md`, at `#/cluster/recovery`. They are part of the console because the
 * manual is at no address that a browser is sure to reach.
 */
import { memberNameOf, quorumOf } from '../../../src/client/cluster/quorum.ts'
import type { ClusterOverview } from '../../api/cluster.ts'
import { formatInteger, formatList } from '../../format.ts'

export function Recovery({ report: { members } }: { readonly report: ClusterOverview }) {
  const survivors = members.filter(({ answers }) => answers === 'now')
  const [best] = survivors.toSorted((a, b) => (b.raftIndex ?? 0) - (a.raftIndex ?? 0))
  if (best === undefined) return null
  const name = memberNameOf(best)
  return (
    <section class="card steps" aria-labelledby="recovery">
      <h2 id="recovery">When a majority is lost for good</h2>
      <p>
        Make a new cluster of one survivor only if the data of {formatList(quorumOf(members).missing)} cannot come back.
        If they run and are only cut off, you would get two clusters. Writes that only they had are lost.
      </p>
      <ol>
        <li>
          Choose the survivor with the highest Raft index. Of those that answer, that is {name}, at{' '}
          {formatInteger(best.raftIndex)}.
        </li>
        <li>
          Back it up: <code>muster snapshot save --local --endpoints {best.clientURLs[0] ?? 'URL'} survivor.snap</code>
        </li>
        <li>Make sure that no other member runs.</li>
        <li>
          Start {name} once with <code>--force-new-cluster</code>, and then again without. With the Debian package, put{' '}
          <code>MUSTER_FORCE_NEW_CLUSTER=true</code> into <code>/etc/default/musterd</code> for that start.
        </li>
        <li>Add new members, each with an empty data directory.</li>
      </ol>
      <p class="quiet">The manual has more under this heading, in docs/members.md.</p>
    </section>
  )
}

/**
 * Options for the cluster's members and their peer URLs.
 */
import { optionGroup } from '../option.ts'

export const CLUSTER_ROWS = optionGroup('Cluster', {
  listenPeerUrls: {
    flag: 'listen-peer-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: 'http://localhost:2380',
    defaultNote: 'http://localhost:2380, and http://localhost:7001 when that port is free',
    help: 'Where this member listens for the other members: a comma-separated list of http://ADDRESS:PORT or https://ADDRESS:PORT. ADDRESS is an IP address or localhost.',
  },
  initialAdvertisePeerUrls: {
    flag: 'initial-advertise-peer-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: 'http://localhost:2380',
    help: 'The URLs at which the other members reach this one. --initial-cluster must list the same URLs for it.',
  },
  initialCluster: {
    flag: 'initial-cluster',
    kind: 'cluster',
    placeholder: 'NAME=URL,…',
    defaultValue: '',
    defaultNote: 'NAME=URL for each of the --initial-advertise-peer-urls',
    help: 'The first members and their peer URLs. For a member with several URLs, repeat its name. Ignored once there is data.',
  },
  initialClusterState: {
    flag: 'initial-cluster-state',
    kind: 'choice',
    placeholder: 'STATE',
    defaultValue: 'new',
    choices: ['new', 'existing'],
    help: 'Whether a member without data starts a new cluster or joins an existing one.',
  },
  initialClusterToken: {
    flag: 'initial-cluster-token',
    kind: 'text',
    placeholder: 'TOKEN',
    defaultValue: 'etcd-cluster',
    isClusterWide: true,
    help: "A seed for the ids of the cluster and its members. Give clusters with the same URLs different tokens, so that they never accept each other's members.",
  },
  strictReconfigCheck: {
    flag: 'strict-reconfig-check',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'true',
    help: 'Refuse membership changes that would cost the cluster its majority (quorum).',
  },
  allowDowngrade: {
    flag: 'allow-downgrade',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Keep a downgrade to 1.3.0 possible. While any member runs with this, the cluster enables no feature that 1.3.0 lacks. Features that are already in use stay enabled. See upgrade.md.',
  },
  updatePeerUrls: {
    flag: 'update-peer-urls',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'If the cluster lists this member at other URLs than --initial-advertise-peer-urls, update the list, as muster member update does.',
  },
  forceNewCluster: {
    flag: 'force-new-cluster',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Make a new cluster of this member alone, with the data that it has, after the majority was lost for good. It acts once, and is then ignored until the member has been started without it.',
  },
  forceNewClusterFrom: {
    flag: 'force-new-cluster-from',
    kind: 'text',
    placeholder: 'ID',
    defaultValue: '',
    help: 'Do what --force-new-cluster does, even a second time, if this member belongs to the cluster with this id. The new cluster has another id, so later starts ignore the option.',
  },
})

/**
 * Options of the cluster: who its members are and how they reach each other.
 */
import type { Option } from '../option.ts'

export const CLUSTER_ROWS = {
  listenPeerUrls: {
    flag: 'listen-peer-urls',
    kind: 'urls',
    group: 'Cluster',
    placeholder: 'URLS',
    fallback: 'http://localhost:2380',
    fallbackNote: 'http://localhost:2380, and http://localhost:7001 when that port is free',
    scope: 'member',
    help: 'Where this member listens for the other members: a comma-separated list of http://ADDRESS:PORT or https://ADDRESS:PORT. ADDRESS is an IP address or localhost.',
  },
  initialAdvertisePeerUrls: {
    flag: 'initial-advertise-peer-urls',
    kind: 'urls',
    group: 'Cluster',
    placeholder: 'URLS',
    fallback: 'http://localhost:2380',
    scope: 'member',
    help: 'The URLs at which the other members reach this one. --initial-cluster must list the same URLs for it.',
  },
  initialCluster: {
    flag: 'initial-cluster',
    kind: 'cluster',
    group: 'Cluster',
    placeholder: 'NAME=URL,…',
    fallback: '',
    fallbackNote: 'NAME=URL for each of the --initial-advertise-peer-urls',
    scope: 'member',
    help: 'The first members and their peer URLs. For a member with several URLs, repeat its name. Ignored once there is data.',
  },
  initialClusterState: {
    flag: 'initial-cluster-state',
    kind: 'choice',
    group: 'Cluster',
    placeholder: 'STATE',
    fallback: 'new',
    choices: ['new', 'existing'],
    scope: 'member',
    help: 'Whether a member without data starts a new cluster or joins an existing one.',
  },
  initialClusterToken: {
    flag: 'initial-cluster-token',
    kind: 'text',
    group: 'Cluster',
    placeholder: 'TOKEN',
    fallback: 'etcd-cluster',
    scope: 'cluster',
    help: "Part of what the ids of the cluster and its members are computed from. Use different tokens for clusters with equal URLs, and they never take each other's members for their own.",
  },
  strictReconfigCheck: {
    flag: 'strict-reconfig-check',
    kind: 'switch',
    group: 'Cluster',
    placeholder: 'BOOL',
    fallback: 'true',
    scope: 'member',
    help: 'Refuse changes of the members that would cost the cluster its majority.',
  },
  forceNewCluster: {
    flag: 'force-new-cluster',
    kind: 'switch',
    group: 'Cluster',
    placeholder: 'BOOL',
    fallback: 'false',
    scope: 'member',
    help: 'Make a new cluster of this member alone, with the data that it has, after the majority was lost for good. Use it for one start only.',
  },
} as const satisfies Readonly<Record<string, Option>>

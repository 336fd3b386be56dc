/**
 * Published ways of starting etcd (command lines, environments and files from guides, images and installers), with the expected result of
 * each in muster.
 *
 * This file holds only the data: flags, variables and values. `deployment-texts.ts` parses it, and the tests start the processes.
 */

/** One process, as its author wrote it. */
export interface Launch {
  /** A command line as a shell splits it, with or without the program's name. */
  readonly words?: string
  /** Lines `NAME=value`, with or without `Environment=` or `export`, quotes and comments. */
  readonly environment?: string
}

export interface Deployment {
  readonly what: string
  /** By the address that the texts have for the machine; `localhost` where they have none. */
  readonly machines: Readonly<Record<string, Launch>>
  /** A file of options that the command line names. */
  readonly file?: readonly [path: string, text: string]
  /** What comes out: members that serve, or a process that ends with this sentence. */
  readonly outcome: 'serves' | RegExp
  /** All warnings about options, each by its beginning, in any order. */
  readonly warnings: readonly string[]
}

/** The same launch on each of several machines. */
function each(machines: Readonly<Record<string, string>>, launch: (name: string, address: string) => Launch) {
  return Object.fromEntries(Object.entries(machines).map(([address, name]) => [address, launch(name, address)]))
}

const INFRA = { '10.0.1.10': 'infra0', '10.0.1.11': 'infra1', '10.0.1.12': 'infra2' }
const INFRA_CLUSTER = 'infra0=http://10.0.1.10:2380,infra1=http://10.0.1.11:2380,infra2=http://10.0.1.12:2380'

const BEFORE_2: readonly Deployment[] = [
  {
    what: "the first machine of etcd 0.4's guide to clustering",
    machines: {
      localhost: {
        words: 'etcd -peer-addr 127.0.0.1:7001 -addr 127.0.0.1:4001 -data-dir machines/machine1 -name machine1',
      },
    },
    outcome: 'serves',
    warnings: ['flag --addr is obsolete', 'flag --peer-addr is obsolete'],
  },
  {
    what: 'the second machine of that guide, which would found a cluster of its own',
    machines: {
      localhost: {
        words:
          'etcd -peer-addr 127.0.0.1:7002 -addr 127.0.0.1:4002 -peers 127.0.0.1:7001,127.0.0.1:7003 -data-dir machines/machine2 -name machine2',
      },
    },
    outcome: /^flag --peers cannot be honoured: going on would found a second cluster beside theirs/,
    warnings: [],
  },
  {
    what: 'a container of etcd 0.4 behind the address of its host',
    machines: {
      '172.17.42.1': {
        words:
          '-name machine0 -data-dir machine0 -addr 172.17.42.1:4001 -peer-addr 172.17.42.1:7001 ' +
          '-bind-addr 0.0.0.0:4001 -peer-bind-addr 0.0.0.0 -snapshot=true -vv -max-result-buffer 1024',
      },
    },
    outcome: 'serves',
    warnings: [
      'flag --addr is obsolete',
      'flag --peer-addr is obsolete',
      'flag --bind-addr is obsolete',
      'flag --peer-bind-addr is obsolete',
      'flag --snapshot is ignored',
      'flag --vv is ignored',
      'flag --max-result-buffer is ignored',
    ],
  },
  {
    what: 'the drop-in of systemd that a cloud-config of CoreOS wrote for etcd 0.4',
    machines: {
      '172.16.1.10': {
        environment: `
[Service]
Environment="ETCD_ADDR=172.16.1.10:4001"
Environment="ETCD_PEER_ADDR=172.16.1.10:7001"
Environment="ETCD_NAME=core-01"
Environment="ETCD_DATA_DIR=/var/lib/etcd"
Environment="ETCD_PEER_ELECTION_TIMEOUT=1200"
Environment="ETCD_PEER_HEARTBEAT_INTERVAL=200"
`,
      },
    },
    outcome: 'serves',
    warnings: [
      'ETCD_ADDR is obsolete',
      'ETCD_PEER_ADDR is obsolete',
      'ETCD_PEER_ELECTION_TIMEOUT is ignored: use --election-timeout',
      'ETCD_PEER_HEARTBEAT_INTERVAL is ignored: use --heartbeat-interval',
    ],
  },
  {
    what: 'the discovery of such a cloud-config',
    machines: each({ '172.16.1.10': 'core-01', '172.16.1.11': 'core-02' }, (name, address) => ({
      environment: `
ETCD_NAME=${name}
ETCD_ADDR=${address}:4001
ETCD_PEER_ADDR=${address}:7001
ETCD_DISCOVERY=https://discovery.etcd.io/3445fa65423d8b04df07f59fb40218f8
`,
    })),
    outcome: 'serves',
    warnings: ['ETCD_ADDR is obsolete', 'ETCD_PEER_ADDR is obsolete'],
  },
  {
    what: 'a file of options for etcd 0.4',
    machines: { localhost: { words: '-config /etc/etcd/etcd.conf -name other' } },
    file: [
      '/etc/etcd/etcd.conf',
      'addr = "127.0.0.1:4001"\nbind_addr = "127.0.0.1:4001"\ndata_dir = "d"\nname = "n"\n\n[peer]\naddr = "127.0.0.1:7001"\n',
    ],
    outcome: 'serves',
    warnings: [
      'addr in /etc/etcd/etcd.conf is obsolete',
      'bind-addr in /etc/etcd/etcd.conf is obsolete',
      'peer-addr in /etc/etcd/etcd.conf is obsolete',
    ],
  },
]

const GUIDES: readonly Deployment[] = [
  {
    what: "the static bootstrap of etcd's guide to clustering, which leaves the client URLs out",
    machines: each(INFRA, (name, address) => ({
      words:
        `etcd -name ${name} -initial-advertise-peer-urls http://${address}:2380 -listen-peer-urls http://${address}:2380 ` +
        `-initial-cluster-token etcd-cluster-1 -initial-cluster ${INFRA_CLUSTER} -initial-cluster-state new`,
    })),
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'the discovery of that guide',
    machines: each(INFRA, (name, address) => ({
      words:
        `etcd -name ${name} -initial-advertise-peer-urls http://${address}:2380 -listen-peer-urls http://${address}:2380 ` +
        '-discovery https://discovery.etcd.io/3e86b59982e49066c5d813af1c2e2579cbf573de',
    })),
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'its first mistake: a member that the list leaves out',
    machines: {
      '10.0.1.11': {
        words:
          'etcd -name infra1 -initial-advertise-peer-urls http://10.0.1.11:2380 -listen-peer-urls http://10.0.1.11:2380 ' +
          '-initial-cluster infra0=http://10.0.1.10:2380 -initial-cluster-state new',
      },
    },
    outcome: /^couldn't find local name "infra1" in the initial cluster configuration/,
    warnings: [],
  },
  {
    what: 'its second mistake: a member that advertises another URL than the list has',
    machines: {
      '10.0.1.10': {
        words:
          'etcd -name infra0 -initial-advertise-peer-urls http://127.0.0.1:2380 -listen-peer-urls http://10.0.1.10:2380 ' +
          `-initial-cluster ${INFRA_CLUSTER} -initial-cluster-state=new`,
      },
    },
    outcome: /^--initial-cluster has infra0=http:\S+ but missing from --initial-advertise-peer-urls=http:\S+/,
    warnings: [],
  },
  {
    what: 'a proxy before three members, of the guide to proxies of etcd 2.3',
    machines: {
      ...each(INFRA, (name, address) => ({
        words:
          `--name ${name} --initial-advertise-peer-urls http://${address}:2380 --listen-peer-urls http://${address}:2380 ` +
          `--listen-client-urls http://${address}:2379,http://127.0.0.1:2379 --advertise-client-urls http://${address}:2379 ` +
          `--initial-cluster-token etcd-cluster-1 --initial-cluster ${INFRA_CLUSTER} --initial-cluster-state new`,
      })),
      localhost: {
        words: `etcd --proxy on --listen-client-urls http://127.0.0.1:8080 --initial-cluster ${INFRA_CLUSTER}`,
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'the same of the guide of etcd 2.0, where the URL has no scheme',
    machines: {
      localhost: { words: `etcd -proxy on -listen-client-urls 127.0.0.1:8080 -initial-cluster ${INFRA_CLUSTER}` },
    },
    outcome: /^invalid value "127.0.0.\d+:\d+" for flag --listen-client-urls: URL scheme must be http or https/,
    warnings: [],
  },
  {
    what: 'HTTPS for clients, of the guide to security',
    machines: {
      localhost: {
        words:
          'etcd -name infra0 -data-dir infra0 -cert-file=/path/to/server.crt -key-file=/path/to/server.key ' +
          '-advertise-client-urls=https://127.0.0.1:2379 -listen-client-urls=https://127.0.0.1:2379',
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'certificates of clients, of the same guide',
    machines: {
      localhost: {
        words:
          'etcd -name infra0 -data-dir infra0 -client-cert-auth -trusted-ca-file=/path/to/ca.crt ' +
          '-cert-file=/path/to/server.crt -key-file=/path/to/server.key ' +
          '-advertise-client-urls https://127.0.0.1:2379 -listen-client-urls https://127.0.0.1:2379',
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'the Procfile in the repository of etcd: three members on one machine',
    machines: Object.fromEntries(
      ['1', '2', '3'].map((at) => [
        `127.0.0.1:${at}`,
        {
          words:
            `bin/etcd --name infra${at} --listen-client-urls http://127.0.0.1:${at === '1' ? '' : at}2379 ` +
            `--advertise-client-urls http://127.0.0.1:${at === '1' ? '' : at}2379 ` +
            `--listen-peer-urls http://127.0.0.1:${at}2380 --initial-advertise-peer-urls http://127.0.0.1:${at}2380 ` +
            '--initial-cluster-token etcd-cluster-1 --initial-cluster ' +
            "'infra1=http://127.0.0.1:12380,infra2=http://127.0.0.1:22380,infra3=http://127.0.0.1:32380' " +
            '--initial-cluster-state new --enable-pprof --logger=zap --log-outputs=stderr',
        },
      ]),
    ),
    outcome: 'serves',
    warnings: ['flag --enable-pprof is ignored', 'flag --logger is ignored'],
  },
  {
    what: 'a file of options for etcd 3.4',
    machines: { localhost: { words: 'etcd --config-file /etc/etcd/etcd.conf.yml' } },
    file: [
      '/etc/etcd/etcd.conf.yml',
      `# This is the configuration file for the etcd server.
name: 'default'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
`,
    ],
    outcome: 'serves',
    warnings: [
      'max-snapshots in /etc/etcd/etcd.conf.yml is ignored',
      'max-wals in /etc/etcd/etcd.conf.yml is ignored',
      'enable-v2 in /etc/etcd/etcd.conf.yml is ignored',
      'enable-pprof in /etc/etcd/etcd.conf.yml is ignored',
      'logger in /etc/etcd/etcd.conf.yml is ignored',
      'auto-compaction-mode in /etc/etcd/etcd.conf.yml is ignored',
      'auto-compaction-retention in /etc/etcd/etcd.conf.yml is ignored',
    ],
  },
]

const DOCKER_HOSTS = { '192.168.12.50': 'etcd0', '192.168.12.51': 'etcd1', '192.168.12.52': 'etcd2' }

const CONTAINERS: readonly Deployment[] = [
  {
    what: "three containers of etcd's guide to Docker",
    machines: each(DOCKER_HOSTS, (name, address) => ({
      words:
        `-name ${name} -advertise-client-urls http://${address}:2379,http://${address}:4001 ` +
        '-listen-client-urls http://0.0.0.0:2379,http://0.0.0.0:4001 ' +
        `-initial-advertise-peer-urls http://${address}:2380 -listen-peer-urls http://0.0.0.0:2380 ` +
        '-initial-cluster-token etcd-cluster-1 -initial-cluster ' +
        'etcd0=http://192.168.12.50:2380,etcd1=http://192.168.12.51:2380,etcd2=http://192.168.12.52:2380 ' +
        '-initial-cluster-state new',
    })),
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'rkt, in the guide to containers of etcd 3.1',
    machines: {
      '192.168.1.21': {
        words:
          '-name=node1 -advertise-client-urls=http://192.168.1.21:2379 -initial-advertise-peer-urls=http://192.168.1.21:2380 ' +
          '-listen-client-urls=http://0.0.0.0:2379 -listen-peer-urls=http://192.168.1.21:2380 ' +
          '-initial-cluster=node1=http://192.168.1.21:2380',
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'Docker, on the pages of the releases of etcd 3.4',
    machines: {
      localhost: {
        words:
          '/usr/local/bin/etcd --name s1 --data-dir /etcd-data --listen-client-urls http://0.0.0.0:2379 ' +
          '--advertise-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380 ' +
          '--initial-advertise-peer-urls http://0.0.0.0:2380 --initial-cluster s1=http://0.0.0.0:2380 ' +
          '--initial-cluster-token tkn --initial-cluster-state new --log-level info --logger zap --log-outputs stderr',
      },
    },
    outcome: 'serves',
    warnings: ['flag --logger is ignored'],
  },
  {
    what: 'tutorials for SkyDNS, Flannel and Traefik: both client ports and nothing else',
    machines: {
      localhost: {
        words:
          'etcd --listen-client-urls http://0.0.0.0:2379,http://0.0.0.0:4001 ' +
          '--advertise-client-urls http://0.0.0.0:2379,http://0.0.0.0:4001',
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'the compose file of Milvus',
    machines: {
      localhost: {
        words:
          'etcd -advertise-client-urls=http://127.0.0.1:2379 -listen-client-urls http://0.0.0.0:2379 --data-dir /etcd',
        environment: `
ETCD_AUTO_COMPACTION_MODE=revision
ETCD_AUTO_COMPACTION_RETENTION=1000
ETCD_QUOTA_BACKEND_BYTES=4294967296
ETCD_SNAPSHOT_COUNT=50000
`,
      },
    },
    outcome: 'serves',
    warnings: ['ETCD_AUTO_COMPACTION_MODE is ignored', 'ETCD_AUTO_COMPACTION_RETENTION is ignored'],
  },
  {
    what: 'the compose file of Patroni, with what the entrypoint of its image adds',
    machines: each({ etcd1: 'etcd1', etcd2: 'etcd2', etcd3: 'etcd3' }, (name) => ({
      words: `etcd --name ${name} --initial-advertise-peer-urls http://${name}:2380 -advertise-client-urls http://${name}:2379`,
      environment: `
ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_INITIAL_CLUSTER=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_INITIAL_CLUSTER_TOKEN=tutorial
ETCD_UNSUPPORTED_ARCH=arm64
`,
    })),
    outcome: 'serves',
    warnings: ['unrecognized environment variable ETCD_UNSUPPORTED_ARCH'],
  },
  {
    what: 'the same without the entrypoint: client URLs to listen at and none to advertise',
    machines: {
      etcd1: {
        words: 'etcd --name etcd1 --initial-advertise-peer-urls http://etcd1:2380',
        environment: 'ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\nETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379',
      },
    },
    outcome: /^--advertise-client-urls is required when --listen-client-urls is set explicitly/,
    warnings: [],
  },
  {
    what: 'a container of Bitnami, in the compose file of Apache APISIX',
    machines: {
      etcd: {
        environment: `
ETCD_ENABLE_V2=true
ALLOW_NONE_AUTHENTICATION=yes
ETCD_ADVERTISE_CLIENT_URLS=http://etcd:2379
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_ROOT_PASSWORD=
`,
      },
    },
    outcome: 'serves',
    warnings: ['ETCD_ENABLE_V2 is ignored: v2 is always served'],
  },
]

const HARD_WAY = { '10.240.0.10': 'controller-0', '10.240.0.11': 'controller-1', '10.240.0.12': 'controller-2' }

const KUBERNETES: readonly Deployment[] = [
  {
    what: 'the manifest of Kubernetes 1.2, with the variables that a service of that name gives to every container',
    machines: {
      localhost: {
        words:
          '/usr/local/bin/etcd --listen-client-urls=http://127.0.0.1:4001 --advertise-client-urls=http://127.0.0.1:4001 ' +
          '--data-dir=/var/etcd/data',
        environment: 'ETCD_PORT=tcp://10.0.0.10:2379\nETCD_SERVICE_HOST=10.0.0.10',
      },
    },
    outcome: 'serves',
    warnings: ['unrecognized environment variable ETCD_PORT', 'unrecognized environment variable ETCD_SERVICE_HOST'],
  },
  {
    what: 'the manifest that kubeadm writes',
    machines: {
      '192.168.102.134': {
        words:
          'etcd --advertise-client-urls=https://192.168.102.134:2379 --cert-file=/etc/kubernetes/pki/etcd/server.crt ' +
          '--client-cert-auth=true --data-dir=/var/lib/etcd --experimental-initial-corrupt-check=true ' +
          '--experimental-watch-progress-notify-interval=5s --initial-advertise-peer-urls=https://192.168.102.134:2380 ' +
          '--initial-cluster=controlplane=https://192.168.102.134:2380 --key-file=/etc/kubernetes/pki/etcd/server.key ' +
          '--listen-client-urls=https://127.0.0.1:2379,https://192.168.102.134:2379 --listen-metrics-urls=http://127.0.0.1:2381 ' +
          '--listen-peer-urls=https://192.168.102.134:2380 --name=controlplane --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt ' +
          '--peer-client-cert-auth=true --peer-key-file=/etc/kubernetes/pki/etcd/peer.key ' +
          '--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt --snapshot-count=10000 ' +
          '--trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt',
      },
    },
    outcome: 'serves',
    warnings: [
      'flag --experimental-initial-corrupt-check is ignored',
      'flag --experimental-watch-progress-notify-interval is ignored',
    ],
  },
  {
    what: 'Kubernetes the hard way: three members with certificates on all connections',
    machines: each(HARD_WAY, (name, address) => ({
      words:
        `/usr/local/bin/etcd --name ${name} --cert-file=/etc/etcd/kubernetes.pem --key-file=/etc/etcd/kubernetes-key.pem ` +
        '--peer-cert-file=/etc/etcd/kubernetes.pem --peer-key-file=/etc/etcd/kubernetes-key.pem ' +
        '--trusted-ca-file=/etc/etcd/ca.pem --peer-trusted-ca-file=/etc/etcd/ca.pem --peer-client-cert-auth --client-cert-auth ' +
        `--initial-advertise-peer-urls https://${address}:2380 --listen-peer-urls https://${address}:2380 ` +
        `--listen-client-urls https://${address}:2379,https://127.0.0.1:2379 --advertise-client-urls https://${address}:2379 ` +
        '--initial-cluster-token etcd-cluster-0 --initial-cluster controller-0=https://10.240.0.10:2380,' +
        'controller-1=https://10.240.0.11:2380,controller-2=https://10.240.0.12:2380 ' +
        '--initial-cluster-state new --data-dir=/var/lib/etcd',
    })),
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'an etcd 3.5 in a StatefulSet, with cipher suites and large requests',
    machines: {
      'etcd-0.etcd.tenant': {
        words:
          '/usr/local/bin/etcd --name=etcd-0 --initial-cluster=etcd-0=https://etcd-0.etcd.tenant:2380 --initial-cluster-state=new ' +
          '--initial-advertise-peer-urls=https://etcd-0.etcd.tenant:2380 --data-dir=/var/lib/etcd ' +
          '--listen-client-urls https://0.0.0.0:2379 --listen-peer-urls=https://0.0.0.0:2380 ' +
          '--advertise-client-urls=https://etcd-0.etcd.tenant:2379 --client-cert-auth=true ' +
          '--trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt --cert-file=/etc/kubernetes/pki/etcd/server.crt ' +
          '--key-file=/etc/kubernetes/pki/etcd/server.key --peer-client-cert-auth=true ' +
          '--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt ' +
          '--peer-key-file=/etc/kubernetes/pki/etcd/peer.key --listen-metrics-urls=http://0.0.0.0:2381 ' +
          '--auto-compaction-retention=1 --max-request-bytes=33554432 --quota-backend-bytes=8589934592 ' +
          '--initial-cluster-token=kubernetes-etcd-cluster --enable-v2=false --snapshot-count=10000 ' +
          '--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_AES_256_GCM_SHA384',
      },
    },
    outcome: 'serves',
    warnings: [
      'flag --max-request-bytes is 33554432, and is taken as 16777216',
      'flag --auto-compaction-retention is ignored',
      'flag --enable-v2 is ignored',
    ],
  },
]

const SYSTEMS: readonly Deployment[] = [
  {
    what: 'the drop-in of systemd that a cloud-config of CoreOS wrote for etcd 2',
    machines: {
      '10.10.10.10': {
        environment: `
[Service]
Environment="ETCD_ADVERTISE_CLIENT_URLS=http://10.10.10.10:2379"
Environment="ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.10.10.10:2380"
Environment="ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379,http://0.0.0.0:4001"
Environment="ETCD_LISTEN_PEER_URLS=http://10.10.10.10:2380"
Environment="ETCD_DATA_DIR=/var/lib/etcd2"
Environment="ETCD_NAME=%m"
`,
      },
    },
    outcome: 'serves',
    warnings: [],
  },
  {
    what: 'the defaults file of Debian for etcd 3.4, with what one would uncomment',
    machines: {
      localhost: {
        environment: `
## etcd(1) daemon options
ETCD_NAME="hostname"
ETCD_DATA_DIR="/var/lib/etcd/default"
# ETCD_WAL_DIR
ETCD_SNAPSHOT_COUNT="100000"
ETCD_HEARTBEAT_INTERVAL="100"
ETCD_ELECTION_TIMEOUT="1000"
ETCD_LISTEN_PEER_URLS="http://localhost:2380"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://localhost:2380"
ETCD_MAX_SNAPSHOTS="5"
ETCD_MAX_WALS="5"
ETCD_CORS="*"
ETCD_ENABLE_V2="true"
ETCD_STRICT_RECONFIG_CHECK="true"
ETCD_PROXY="off"
ETCD_DEBUG
`,
      },
    },
    outcome: 'serves',
    warnings: ['ETCD_MAX_SNAPSHOTS is ignored', 'ETCD_MAX_WALS is ignored', 'ETCD_ENABLE_V2 is ignored'],
  },
  {
    what: "/etc/etcd/etcd.conf of CentOS, in OpenStack's guide to installation",
    machines: {
      '10.0.0.11': {
        environment: `
#[Member]
ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_PEER_URLS="http://10.0.0.11:2380"
ETCD_LISTEN_CLIENT_URLS="http://10.0.0.11:2379"
ETCD_NAME="controller"
#[Clustering]
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://10.0.0.11:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://10.0.0.11:2379"
ETCD_INITIAL_CLUSTER="controller=http://10.0.0.11:2380"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster-01"
ETCD_INITIAL_CLUSTER_STATE="new"
`,
      },
    },
    outcome: 'serves',
    warnings: [],
  },
]

export const DEPLOYMENTS: readonly Deployment[] = [...BEFORE_2, ...GUIDES, ...CONTAINERS, ...KUBERNETES, ...SYSTEMS]

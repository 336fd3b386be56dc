/**
 * The environment variables of `muster`, for `docs/commands.md`.
 *
 * commander knows one variable for an option, and ours have several in a fixed order, so the commands read them by themselves. A tidiness
 * test fails when a command reads one that is missing here.
 */

/** Names in their order of precedence, and what they mean. */
export const VARIABLES_READ = {
  MUSTER_CONNECTION: '`--connection`. Other settings [can override parts of the file](tool.md#connection-files)',
  'MUSTER_ENDPOINTS ETCDCTL_ENDPOINTS ETCDCTL_ENDPOINT ETCDCTL_PEERS ETCD_MACHINES ETCD_HOST': '`--endpoints`',
  ETCDCTL_DISCOVERY_SRV: '`--discovery-srv`',
  ETCDCTL_INSECURE_DISCOVERY: '`--insecure-discovery`',
  MUSTER_TOKEN_FILE: '`--token-file`',
  MUSTER_TOKEN: 'the token itself, instead of a file',
  'MUSTER_USERNAME ETCDCTL_USERNAME ETCDCTL_USER': '`--username`. A token in a variable overrides them',
  MUSTER_PASSWORD_FILE: '`--password-file`',
  ETCDCTL_PASSWORD: 'the password of `ETCDCTL_USER`',
  'MUSTER_CACERT ETCDCTL_CA_FILE ETCDCTL_CACERT': '`--cacert`',
  'MUSTER_CERT ETCDCTL_CERT_FILE ETCDCTL_CERT': '`--cert`',
  'MUSTER_KEY ETCDCTL_KEY_FILE ETCDCTL_KEY': '`--key`',
  SSL_CERT_FILE: "a file with the system's CAs, which are trusted if you name no CA",
  SSL_CERT_DIR: "a directory with the system's CAs",
  'MUSTER_CONFIG_FILE ETCD_CONFIG_FILE':
    "`healthcheck`, `snapshot restore`: the settings of the local member. A restore also reads [musterd's other variables](options.md)",
  'MUSTER_LISTEN_CLIENT_URLS ETCD_LISTEN_CLIENT_URLS': '`healthcheck`: the address of the local member',
  'MUSTER_CERT_FILE ETCD_CERT_FILE': '`healthcheck`: the client certificate, if you name no other',
  'MUSTER_KEY_FILE ETCD_KEY_FILE': '`healthcheck`: the key of that certificate',
  'MUSTER_RUNTIME_DIR XDG_RUNTIME_DIR': 'where agents keep their sockets for [`muster agent`](#muster-agent)',
  DOCKER_HOST: 'the container engine, for `registrator` and for templates that signal a container',
  DOCKER_TLS_VERIFY: 'connect to the container engine with TLS',
  DOCKER_CERT_PATH: 'the certificates for that connection (default: `~/.docker`)',
  CONFD_CLIENT_CAKEYS: '`render`: `--cacert`',
  CONFD_CLIENT_CERT: '`render`: `--cert`',
  CONFD_CLIENT_KEY: '`render`: `--key`',
  'DISPLAY WAYLAND_DISPLAY': '`console`: on Linux, it opens a browser only if one of these is set',
  NO_COLOR: 'turns off colours and progress lines that update in place',
  CI: '`apply`, `revert`: if set, they print no values on a terminal either, unless you give `--values`',
  'NODE_COMPILE_CACHE XDG_CACHE_HOME': 'where [compiled code is cached](install.md#faster-starts)',
  NODE_DISABLE_COMPILE_CACHE: 'turns that cache off',
}

/** What a program finds in its environment, apart from its configuration. */
export const VARIABLES_SET = {
  'MUSTER_SERVICE_NAME MUSTER_SERVICE_ID MUSTER_SERVICE_PORT MUSTER_SERVICE_ADDRESS':
    '`run`, `register`: the instance that is registered for the program, if there is exactly one',
  MUSTER_SERVICE_AGENT:
    '`run`, `register`: the socket of the agent, for a `muster env` or `muster render` that runs under it',
  'MUSTER_LOCK_NAME MUSTER_LOCK_KEY MUSTER_LOCK_FENCE':
    '[`lock`](#muster-lock): the name, key and fencing token of the lock',
  'MUSTER_ELECT_NAME MUSTER_ELECT_ID MUSTER_ELECT_FENCE':
    '[`elect`](#muster-elect): the election, this candidate and its fencing token',
  'ETCD_WATCH_ACTION ETCD_WATCH_KEY ETCD_WATCH_VALUE ETCD_WATCH_MODIFIED_INDEX':
    '[`exec-watch`](#muster-exec-watch): the change',
}

/**
 * Builds the `Config` record from the settings, including the defaults that derive from other options.
 */

import { MEMBER_FOLDER_KEY } from '../../member-folder/files.ts'
import type { Config, ConfigEndpoint, ListenEndpoint, OptionValues, TlsConfig } from './config.ts'
import type { Option } from './option.ts'
import { OPTION_ROWS, OPTIONAL_CLIENT_URL, OPTIONAL_PEER_URL } from './options.ts'
import { type OptionSettings, readSetting } from './settings.ts'
import { listenEndpoints, parseEndpoint } from './urls.ts'

/** Reads every option. Throws a LoadError with one sentence. */
export function buildConfig(settings: OptionSettings): Config {
  const isEmptyList = ({ flag, kind, defaultValue }: Option): boolean =>
    (kind === 'urls' || kind === 'cluster') && defaultValue === '' && !settings.has(flag)
  const entries = OPTION_ROWS.map(([key, row]) => [key, isEmptyList(row) ? [] : readSetting(settings, row)])
  const values = Object.fromEntries(entries) as OptionValues
  const { name, initialAdvertisePeerUrls: peerUrls } = values
  const folder = settings.get(MEMBER_FOLDER_KEY)?.text
  const folderField = folder === undefined ? {} : { folder }
  // By default the member also listens on etcd's legacy ports, if they are free.
  const legacyListeners = (flag: string, url: string): readonly ListenEndpoint[] =>
    settings.has(flag) ? [] : listenEndpoints(parseEndpoint(url), true)
  return {
    ...values,
    ...folderField,
    dataDir: values.dataDir || `${name}.etcd`,
    listenClientUrls: [
      ...listeners(values.listenClientUrls),
      ...legacyListeners('listen-client-urls', OPTIONAL_CLIENT_URL),
    ],
    listenPeerUrls: [...listeners(values.listenPeerUrls), ...legacyListeners('listen-peer-urls', OPTIONAL_PEER_URL)],
    listenMetricsUrls: listeners(values.listenMetricsUrls),
    allowInsecureUrls: listeners(values.allowInsecureUrls),
    initialRootTokenHash: values.initialRootTokenHash.toLowerCase(),
    clientTls: { ...clientTls(values), ...folderField },
    peerTls: { ...peerTls(values), ...folderField },
    // As in etcd, the default is a cluster of only this member, with its advertised URLs.
    initialCluster: settings.has('initial-cluster') ? values.initialCluster : [{ name, peerUrls }],
  }
}

function clientTls(values: OptionValues): TlsConfig {
  return {
    certFile: values.certFile,
    keyFile: values.keyFile,
    trustedCaFile: values.trustedCaFile,
    clientCertAuth: values.clientCertAuth,
    crlFile: values.clientCrlFile,
    allowedCn: '',
    allowedHostname: values.clientCertAllowedHostname,
    auto: values.autoTls,
    cipherSuites: values.cipherSuites,
  }
}

function peerTls(values: OptionValues): TlsConfig {
  return {
    certFile: values.peerCertFile,
    keyFile: values.peerKeyFile,
    trustedCaFile: values.peerTrustedCaFile,
    clientCertAuth: values.peerClientCertAuth,
    crlFile: values.peerCrlFile,
    allowedCn: values.peerCertAllowedCn,
    allowedHostname: values.peerCertAllowedHostname,
    auto: values.peerAutoTls,
    cipherSuites: values.cipherSuites,
  }
}

function listeners(endpoints: readonly ConfigEndpoint[]): readonly ListenEndpoint[] {
  return endpoints.flatMap((endpoint) => listenEndpoints(endpoint, false))
}

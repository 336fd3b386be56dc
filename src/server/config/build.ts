/**
 * From the settings to the record `Config`.
 *
 * Owns: which option goes where, and defaults that follow from other options. Leaves to others: reading one value
 * (`settings.ts`), rules (`checks.ts`).
 */

import type { Config, Endpoint, ListenEndpoint, OptionValues, TlsConfig } from './config.ts'
import { FOLDER_KEY } from './config-file.ts'
import type { Option } from './option.ts'
import { OPTION_ROWS, OPTIONAL_CLIENT_URL, OPTIONAL_PEER_URL } from './options.ts'
import { readSetting, type Settings } from './settings.ts'
import { listenEndpoints, parseEndpoint } from './urls.ts'

/** Reads every option. Throws a LoadError with one sentence. */
export function buildConfig(settings: Settings): Config {
  const isEmptyList = ({ flag, kind, fallback }: Option): boolean =>
    (kind === 'urls' || kind === 'cluster') && fallback === '' && !settings.has(flag)
  const entries = OPTION_ROWS.map(([key, row]) => [key, isEmptyList(row) ? [] : readSetting(settings, row)])
  const values = Object.fromEntries(entries) as OptionValues
  const { name, initialAdvertisePeerUrls: peerUrls } = values
  const folder = settings.get(FOLDER_KEY)?.text
  const inFolder = folder === undefined ? {} : { folder }
  // By default it also listens at the old ports, which may be taken.
  const oldPort = (flag: string, url: string): readonly ListenEndpoint[] =>
    settings.has(flag) ? [] : listenEndpoints(parseEndpoint(url), true)
  return {
    ...values,
    ...inFolder,
    dataDir: values.dataDir || `${name}.etcd`,
    listenClientUrls: [...listeners(values.listenClientUrls), ...oldPort('listen-client-urls', OPTIONAL_CLIENT_URL)],
    listenPeerUrls: [...listeners(values.listenPeerUrls), ...oldPort('listen-peer-urls', OPTIONAL_PEER_URL)],
    listenMetricsUrls: listeners(values.listenMetricsUrls),
    allowInsecureUrls: listeners(values.allowInsecureUrls),
    initialRootTokenHash: values.initialRootTokenHash.toLowerCase(),
    clientTls: { ...clientTls(values), ...inFolder },
    peerTls: { ...peerTls(values), ...inFolder },
    // As in etcd, the default is this member alone under the URLs that it advertises.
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

function listeners(endpoints: readonly Endpoint[]): readonly ListenEndpoint[] {
  return endpoints.flatMap((endpoint) => listenEndpoints(endpoint, false))
}

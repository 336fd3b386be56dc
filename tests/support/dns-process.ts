/**
 * Runs the DNS server as a process on the standard DNS port, for use in a separate network namespace.
 *
 * Argument: the zone as JSON.
 */
import { startDns } from './dns-server.ts'

await startDns(JSON.parse(process.argv[2] ?? '{}'), 53)

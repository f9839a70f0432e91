// Starts the fault proxies of a scout's file, and reports their traffic as host metrics. They belong to the scout's
// process and not to a run, so they forward before the scout has joined a swarm and until it exits.

import { resolve } from 'node:path';
import { fail, messageOf, ok, type Result } from '../../base/errors.ts';
import { FaultJournal } from '../../faults/scout/journal.ts';
import type { Meter } from '../../faults/scout/meters/meter.ts';
import { proxyText } from '../../faults/scout/proxy/definition.ts';
import { watchFaultFiles } from '../../faults/scout/proxy/fault-files.ts';
import { FaultProxy } from '../../faults/scout/proxy/fault-proxy.ts';
import type { ScoutFile } from '../../faults/scout/scout-file.ts';
import { localHostRuntime } from './host-environment.ts';

export type ProxyCounts = Pick<FaultProxy, 'name' | 'openConnections' | 'totals'>;

export interface HostProxies {
  counts(): ProxyCounts[];
  readonly meter: Meter;
  /** Resets the open connections. */
  close(): void;
}

const COUNTERS = [
  ['host_proxy_accepted', 'accepted'],
  ['host_proxy_unreachable', 'unreachable'],
  ['host_proxy_dropped', 'dropped'],
  ['host_proxy_upstream', 'upstream'],
  ['host_proxy_downstream', 'downstream'],
] as const;

export const meterOf =
  (counts: () => readonly ProxyCounts[]): Meter =>
  (readings) => {
    for (const { name, openConnections, totals } of counts()) {
      readings.level('host_proxy_connections', openConnections, { proxy: name });
      for (const [metric, key] of COUNTERS) readings.count(metric, readings.delta(`${metric} ${name}`, totals[key]), { proxy: name });
    }
  };

export async function openHostProxies(
  file: Pick<ScoutFile, 'proxies'>,
  journalFolder: string,
  report: (message: string) => void,
): Promise<Result<HostProxies>> {
  const { clock } = localHostRuntime();
  const proxies = Object.entries(file.proxies).map(([name, definition]) => new FaultProxy(name, definition, clock, report));
  let stopWatching = (): void => undefined;
  const close = (): void => {
    stopWatching();
    for (const proxy of proxies) proxy.close();
  };
  const failure = (message: string, hint: string): Result<HostProxies> => {
    close();
    return fail({ code: 'QUILT_SCOUT_PROXY', message, hint });
  };
  for (const proxy of proxies) {
    const reason = await proxy.listen().then(() => null, messageOf);
    if (reason !== null)
      return failure(
        `the proxy ${proxyText(proxy.name, proxy.definition)} cannot listen: ${reason}`,
        'choose a free port above 1023 on an address of this host',
      );
  }
  try {
    if (proxies.length > 0) {
      // Reading the journal verifies that no other user can write faults to it.
      new FaultJournal(resolve(journalFolder)).records();
      stopWatching = watchFaultFiles(resolve(journalFolder), proxies, clock, report);
    }
  } catch (error) {
    return failure(`the proxies cannot watch the journal: ${messageOf(error)}`, 'set QUILT_JOURNAL to a local folder of this user');
  }
  const counts = (): ProxyCounts[] => proxies.map(({ name, openConnections, totals }) => ({ name, openConnections, totals }));
  return ok({ counts, meter: meterOf(counts), close });
}

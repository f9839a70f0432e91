// Runs the same viewers with Tsung, in its controller's Erlang VM, with users that hibernate while they wait.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BenchHarness, HOST, residentBytesOf, sleep } from '../../media/harness/harness.ts';
import { type AudienceInit, lastCounts, PORT, startWebcast, untilOpen } from './audience.ts';

const SETTLE_MS = 5_000;
/** Tsung exits after this time, even if the benchmark dies. */
const DURATION_S = 200;

const configuration = ({ viewers, joinPerS }: AudienceInit): string => `<?xml version="1.0"?>
<!DOCTYPE tsung SYSTEM "/usr/share/tsung/tsung-1.0.dtd">
<tsung loglevel="error" version="1.0">
  <clients><client host="localhost" use_controller_vm="true" maxusers="${2 * viewers}"/></clients>
  <servers><server host="${HOST}" port="${PORT}" type="tcp"/></servers>
  <load duration="${DURATION_S}" unit="second">
    <arrivalphase phase="1" duration="${DURATION_S}" unit="second"><users maxnumber="${viewers}" arrivalrate="${joinPerS}" unit="second"/></arrivalphase>
  </load>
  <options><option name="hibernate" value="1"/></options>
  <sessions>
    <session name="viewer" probability="100" type="ts_websocket">
      <request><websocket type="connect" path="/"/></request>
      <thinktime value="${DURATION_S}"/>
      <request><websocket type="close"/></request>
    </session>
  </sessions>
</tsung>
`;

/** Measures the resident bytes of the Erlang VM, which is the child of the `tsung` script. */
export async function holdByTsung(harness: BenchHarness, init: AudienceInit): Promise<{ readonly residentBytes: number }> {
  const server = await startWebcast(harness, 1, init.everyMs, init.everyMs);
  const path = join(harness.folder, 'tsung.xml');
  writeFileSync(path, configuration(init));
  // Start epmd here, because Erlang would otherwise leave one running.
  const epmd = harness.start('peer', 'epmd', ['-address', HOST]);
  const script = harness.start('generator', 'env', [`HOME=${harness.folder}`, 'tsung', '-n', '-f', path, 'start']);
  await untilOpen(server, init.viewers);
  await sleep(SETTLE_MS);
  const { open } = await lastCounts(server);
  const pid = Number.parseInt(readFileSync(`/proc/${script.pid}/task/${script.pid}/children`, 'utf8'), 10);
  const residentBytes = residentBytesOf(pid);
  process.kill(pid, 'SIGKILL');
  for (const program of [script, epmd, server]) await program.stop('SIGKILL');
  if (open !== init.viewers) throw new Error(`tsung holds ${open} of ${init.viewers} viewers`);
  return { residentBytes };
}

// Performs the boots that the `boot` benchmark measures, in a dedicated network namespace. The arguments are the Debian
// image and the number of boots. Prints one line of JSON.

import { join } from 'node:path';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { out } from '../../../../node/adapters/terminal.ts';
import { type LabServedProgram, labLaunchRequests, serveLabProgram } from '../../../lab/boot/launch-requests.ts';
import { type BootLab, type LabMachine, openBootLab } from '../../../lab/boot/machines.ts';
import { kill, type SwarmHarness, statusOf, ticketOf, until, withSwarmHarness } from '../../../lab/swarm-harness.ts';

export interface BootTimes {
  readonly joinedS: readonly number[];
  readonly reachedS: readonly number[];
}

const LIFETIME_MS = 600_000;
const BOOT_MS_MAX = 300_000;
const BASELINE_USER_DATA = '#cloud-config\nruncmd: [[touch, /reached]]\n';

const secondsSince = (startMs: number): number => (monotonicNowMs() - startMs) / 1000;

async function untilReached(lab: BootLab): Promise<number> {
  const launchedMs = monotonicNowMs();
  const machine = lab.boot({ userData: BASELINE_USER_DATA });
  await until('the boot reaches user data', () => (machine.has('reached') ? true : throwIfOff(machine)), [], BOOT_MS_MAX);
  const s = secondsSince(launchedMs);
  await machine.kill();
  return s;
}

function throwIfOff(machine: LabMachine): null {
  if (machine.isOn()) return null;
  throw new Error(`the machine is off: ${machine.read('opt/quilt-swarm/boot.log')}`);
}

async function untilJoined(harness: SwarmHarness, lab: BootLab, program: LabServedProgram, number: number): Promise<number> {
  const data = join(harness.folder, `seed-${number}`);
  const seed = harness.start(['seed', '--expect-nodes', '2', '--listen', `/ip4/${lab.address}/tcp/4001`, '--data', data, '--quiet']);
  const ticket = await ticketOf(seed);
  const [part] = await labLaunchRequests({ ...program, on: ['aws:us-east-1:c7i.large=1'], ticket, host: lab.address, lifeMs: LIFETIME_MS });
  const launchedMs = monotonicNowMs();
  const machine = lab.boot({ userData: part?.request.userData ?? '' });
  const hasJoined = async (): Promise<true | null> => {
    const status = await statusOf(data);
    return status?.nodes.some(({ role }) => role === 'load') ? true : throwIfOff(machine);
  };
  await until('the node has joined', hasJoined, [seed], BOOT_MS_MAX);
  const s = secondsSince(launchedMs);
  await machine.kill();
  kill(seed.pid);
  await seed.ended;
  return s;
}

await withSwarmHarness(async (harness) => {
  const [, , base = '', count = '1'] = process.argv;
  const lab = openBootLab(base);
  try {
    const program = await serveLabProgram(join(harness.folder, 'dist'), harness.folder, lab.address, 1);
    const joinedS: number[] = [];
    const reachedS: number[] = [];
    for (let boot = 0; boot < Number(count); boot++) {
      reachedS.push(await untilReached(lab));
      joinedS.push(await untilJoined(harness, lab, program, boot));
    }
    await program.server.close();
    out(JSON.stringify({ joinedS, reachedS } satisfies BootTimes));
  } finally {
    await lab.close();
  }
});

// Kills a launcher with SIGKILL at random points of a launch, and checks that its instance, which really boots, powers
// itself off before its kill timer expires. Run it with `npm run test:boot -- --kills 30`. Several launches run
// concurrently, each on its own port, against one mock EC2.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createRng } from '../../../node/base/rng.ts';
import { type BootLab, type LabMachine, openBootLab } from '../../../tools/lab/boot/machines.ts';
import { BOOTED_REGION, BOOTED_TYPE, type BootedEc2, startBootedEc2 } from '../../support/clouds/ec2-booted.ts';
import { needsBootLab } from '../../support/faults/network-namespace.ts';
import { needFor } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { until } from '../../support/until.ts';

const base = process.env.QUILT_BOOT_BASE ?? '';
const kills = Number(process.env.QUILT_BOOT_KILLS ?? 0);
const requirement = base === '' || kills === 0 ? needFor('run with npm run test:boot -- --kills 30') : needsBootLab();
const CONCURRENCY = 3;
/** Upper limit on the duration of a launch: the join timeout, the run's time limit and the grace period. */
const LAUNCH_MS_MAX = 13 * 60_000;
const SEED = 7;
const USER_DATA = 'var/lib/cloud/seed/nocloud/user-data';
const BOOT_LOG = 'opt/quilt-swarm/boot.log';

/** The stages of a launch, as observed on its instance. */
const STAGES = {
  started: () => true,
  ordered: (machine?: LabMachine) => machine !== undefined,
  booted: (machine?: LabMachine) => machine?.has(BOOT_LOG) === true,
  fetched: (machine?: LabMachine) => machine?.read(BOOT_LOG).includes('bundle downloaded') === true,
  connected: (machine?: LabMachine) => machine?.read(BOOT_LOG).includes('connected to swarm') === true,
} as const;
type Stage = keyof typeof STAGES;
/** Longer than the time between two stages on an idle machine. */
const KILL_DELAY_MS_MAX = 8_000;

describe.skipIf(requirement.isMissing)(requirement.title('a killed launcher'), () => {
  let program: string;
  let folder: string;
  let harness: BootLab;
  let ec2: BootedEc2;
  let target: Server;
  beforeAll(async () => {
    program = await builtProgram();
    folder = mkdtempSync(join(tmpdir(), 'quilt-kills-'));
    harness = openBootLab(base);
    ec2 = await startBootedEc2(harness);
    target = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((done) => target.listen(0, harness.address, done));
    const url = `http://${harness.address}:${(target.address() as AddressInfo).port}`;
    const text = `name: killed
groups:
  visitors:
    type: http
    load: { endpoints: 2, shape: [{ step: 100%, for: 5s }] }
    behavior: { baseUrl: '${url}', think: 1s, requests: [{ name: front, url: / }] }
targets: { api: '${url}' }
`;
    writeFileSync(join(folder, 'killed.yaml'), text);
  }, BUILD_MS_MAX);
  afterAll(async () => {
    await ec2.close();
    await harness.close();
    target.closeAllConnections();
    target.close();
    rmSync(folder, { recursive: true, force: true });
  });

  const exitedEarly = new Set<number>();
  /** Returns the instance launched for this port, or undefined if there is none yet. */
  const machineFor = (port: number, earlierMachines: ReadonlySet<LabMachine>): LabMachine | undefined =>
    harness.machines.find((machine) => !earlierMachines.has(machine) && machine.read(USER_DATA).includes(`/tcp/${port}`));

  /** Kills the launcher `afterMs` after the launch reaches `stage`. Returns its instance, if it had launched one. */
  async function kill(number: number, stage: Stage, afterMs: number): Promise<LabMachine | undefined> {
    const cwd = join(folder, String(number));
    mkdirSync(cwd);
    // The ports are far enough apart that the bundle server of one launch cannot take the port of another.
    const port = 4101 + 100 * (number % CONCURRENCY);
    const earlierMachines = new Set(harness.machines);
    const placementArgs = ['--on', `aws:${BOOTED_REGION}:${BOOTED_TYPE}=1`, '--host', harness.address, '--mesh-port', String(port)];
    const limits = ['--join-within', '60s', '--max-run-time', '3m', '--yes', '--quiet'];
    const child = spawn(process.execPath, [program, 'launch', '../killed.yaml', ...placementArgs, ...limits], {
      cwd,
      env: { ...process.env, ...ec2.environment },
      stdio: 'ignore',
    });
    const ended = new Promise((done) => child.once('close', done));
    await until(
      `the launch reaches the stage ${stage}`,
      () => child.exitCode !== null || STAGES[stage](machineFor(port, earlierMachines)),
      LAUNCH_MS_MAX,
    );
    await new Promise((done) => setTimeout(done, afterMs));
    // On an overloaded machine the swarm may not form in time, and the launcher terminates it and exits.
    if (!child.kill('SIGKILL')) exitedEarly.add(number);
    await ended;
    return machineFor(port, earlierMachines);
  }

  it(`leaves no instance running, at ${kills} kill points`, { timeout: LAUNCH_MS_MAX * (1 + kills / CONCURRENCY) }, async () => {
    const rng = createRng(SEED);
    const stages = Object.keys(STAGES) as Stage[];
    for (let first = 0; first < kills; first += CONCURRENCY) {
      const killPoints = Array.from({ length: Math.min(CONCURRENCY, kills - first) }, (_, index) => ({
        number: first + index,
        stage: stages[rng.below(stages.length)] as Stage,
        afterMs: rng.below(KILL_DELAY_MS_MAX),
      }));
      const instances = await Promise.all(killPoints.map(({ number, stage, afterMs }) => kill(number, stage, afterMs)));
      await until('all instances are off', () => harness.machines.every((machine) => !machine.isOn()), LAUNCH_MS_MAX);
      for (const [index, { number, stage, afterMs }] of killPoints.entries()) {
        const lastLogLine = instances[index]?.read(BOOT_LOG).match(/exit code \d+.*/)?.[0] ?? 'no output from the boot script';
        const instanceOutcome = instances[index] === undefined ? 'no instance had been launched' : `its instance is off: ${lastLogLine}`;
        const killDescription = exitedEarly.has(number)
          ? 'not killed, the launcher had already exited'
          : `kill, ${afterMs} ms after "${stage}"`;
        process.stdout.write(`${number + 1}: ${killDescription}: ${instanceOutcome}\n`);
      }
    }
    expect(ec2.account.alive()).toEqual([]);
    expect(harness.machines.length).toBeGreaterThan(0);
  });
});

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
const need = base === '' || kills === 0 ? needFor('run with npm run test:boot -- --kills 30') : needsBootLab();
const AT_ONCE = 3;
/** Upper limit on the duration of a launch: the join timeout, the run's time limit and the grace period. */
const LIFE_MS_MAX = 13 * 60_000;
const SEED = 7;
const USER_DATA = 'var/lib/cloud/seed/nocloud/user-data';
const BOOT_LOG = 'opt/quilt-swarm/boot.log';

/** The stages of a launch, as observed on its instance. */
const STAGES = {
  started: () => true,
  ordered: (machine?: LabMachine) => machine !== undefined,
  booted: (machine?: LabMachine) => machine?.has(BOOT_LOG) === true,
  fetched: (machine?: LabMachine) => machine?.read(BOOT_LOG).includes('bundle fetched') === true,
  connected: (machine?: LabMachine) => machine?.read(BOOT_LOG).includes('connected to swarm') === true,
} as const;
type Stage = keyof typeof STAGES;
/** Longer than the time between two stages on an idle machine. */
const AFTER_MS_MAX = 8_000;

describe.skipIf(need.isMissing)(need.title('a killed launcher'), () => {
  let program: string;
  let folder: string;
  let lab: BootLab;
  let ec2: BootedEc2;
  let target: Server;
  beforeAll(async () => {
    program = await builtProgram();
    folder = mkdtempSync(join(tmpdir(), 'quilt-kills-'));
    lab = openBootLab(base);
    ec2 = await startBootedEc2(lab);
    target = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((done) => target.listen(0, lab.address, done));
    const url = `http://${lab.address}:${(target.address() as AddressInfo).port}`;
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
    await lab.close();
    target.closeAllConnections();
    target.close();
    rmSync(folder, { recursive: true, force: true });
  });

  const gaveUp = new Set<number>();
  /** Returns the instance launched for this port, or undefined if there is none yet. */
  const machineFor = (port: number, known: ReadonlySet<LabMachine>): LabMachine | undefined =>
    lab.machines.find((machine) => !known.has(machine) && machine.read(USER_DATA).includes(`/tcp/${port}`));

  /** Kills the launcher `afterMs` after the launch reaches `stage`. Returns its instance, if it had launched one. */
  async function kill(number: number, stage: Stage, afterMs: number): Promise<LabMachine | undefined> {
    const cwd = join(folder, String(number));
    mkdirSync(cwd);
    // The ports are far enough apart that the bundle server of one launch cannot take the port of another.
    const port = 4101 + 100 * (number % AT_ONCE);
    const known = new Set(lab.machines);
    const on = ['--on', `aws:${BOOTED_REGION}:${BOOTED_TYPE}=1`, '--host', lab.address, '--mesh-port', String(port)];
    const limits = ['--join-within', '60s', '--max-run-time', '3m', '--yes', '--quiet'];
    const child = spawn(process.execPath, [program, 'launch', '../killed.yaml', ...on, ...limits], {
      cwd,
      env: { ...process.env, ...ec2.environment },
      stdio: 'ignore',
    });
    const ended = new Promise((done) => child.once('close', done));
    await until(
      `the launch reaches the stage ${stage}`,
      () => child.exitCode !== null || STAGES[stage](machineFor(port, known)),
      LIFE_MS_MAX,
    );
    await new Promise((done) => setTimeout(done, afterMs));
    // On an overloaded machine the swarm may not form in time, and the launcher terminates it and exits.
    if (!child.kill('SIGKILL')) gaveUp.add(number);
    await ended;
    return machineFor(port, known);
  }

  it(`leaves no instance running, at ${kills} kill points`, { timeout: LIFE_MS_MAX * (1 + kills / AT_ONCE) }, async () => {
    const rng = createRng(SEED);
    const stages = Object.keys(STAGES) as Stage[];
    for (let first = 0; first < kills; first += AT_ONCE) {
      const moments = Array.from({ length: Math.min(AT_ONCE, kills - first) }, (_, index) => ({
        number: first + index,
        stage: stages[rng.below(stages.length)] as Stage,
        afterMs: rng.below(AFTER_MS_MAX),
      }));
      const left = await Promise.all(moments.map(({ number, stage, afterMs }) => kill(number, stage, afterMs)));
      await until('all instances are off', () => lab.machines.every((machine) => !machine.isOn()), LIFE_MS_MAX);
      for (const [index, { number, stage, afterMs }] of moments.entries()) {
        const last = left[index]?.read(BOOT_LOG).match(/exit code \d+.*/)?.[0] ?? 'no output from the boot script';
        const end = left[index] === undefined ? 'no instance had been launched' : `its instance is off: ${last}`;
        const what = gaveUp.has(number) ? 'not killed, the launcher had already exited' : `kill, ${afterMs} ms after "${stage}"`;
        process.stdout.write(`${number + 1}: ${what}: ${end}\n`);
      }
    }
    expect(ec2.account.alive()).toEqual([]);
    expect(lab.machines.length).toBeGreaterThan(0);
  });
});

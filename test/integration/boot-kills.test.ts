// A launcher that is killed with -9 at random moments of a launch, from its first second to the end of the run: its
// machine, which boots for real, is off before its kill timer is due, and nobody had to end it. It is asked for with
// `npm run test:boot -- --kills 30`. Some launches go on at once; each has its own port, and all share one EC2.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { type BootLab, type Machine, openBootLab } from '../../tools/lab/boot/machines.ts';
import { BOOTED_REGION, BOOTED_TYPE, type BootedEc2, startBootedEc2 } from '../support/clouds/ec2-booted.ts';
import { needsBootLab } from '../support/own-network.ts';
import { needFor } from '../support/parts.ts';
import { BUILD_MS_MAX, builtProgram } from '../support/shared-build.ts';
import { until } from '../support/until.ts';

const base = process.env.QUILT_BOOT_BASE ?? '';
const kills = Number(process.env.QUILT_BOOT_KILLS ?? 0);
const need = base === '' || kills === 0 ? needFor('npm run test:boot -- --kills 30 kills launchers') : needsBootLab();
const AT_ONCE = 3;
/** Beyond this nothing of a launch goes on by itself: join-within, the run's limit and the slack after it. */
const LIFE_MS_MAX = 13 * 60_000;
const SEED = 7;
const USER_DATA = 'var/lib/cloud/seed/nocloud/user-data';
const BOOT_LOG = 'opt/quilt-swarm/boot.log';

/** How far a launch has come, as its machine shows it. */
const STAGES = {
  started: () => true,
  ordered: (machine?: Machine) => machine !== undefined,
  booted: (machine?: Machine) => machine?.has(BOOT_LOG) === true,
  fetched: (machine?: Machine) => machine?.read(BOOT_LOG).includes('bundle fetched') === true,
  connected: (machine?: Machine) => machine?.read(BOOT_LOG).includes('connected to swarm') === true,
} as const;
type Stage = keyof typeof STAGES;
/** Longer than from any of them to the next on an idle machine. */
const AFTER_MS_MAX = 8_000;

describe.skipIf(need.isMissing)(need.title('a launcher that is killed'), () => {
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
  /** The machine that was ordered for this port; undefined before it is. */
  const machineFor = (port: number, known: ReadonlySet<Machine>): Machine | undefined =>
    lab.machines.find((machine) => !known.has(machine) && machine.read(USER_DATA).includes(`/tcp/${port}`));

  /** Kills the launcher so long after its launch has come so far; the machine that it leaves, if it had ordered one. */
  async function kill(number: number, stage: Stage, afterMs: number): Promise<Machine | undefined> {
    const cwd = join(folder, String(number));
    mkdirSync(cwd);
    // Far enough apart that no launch takes another's as its port for the program.
    const port = 4101 + 100 * (number % AT_ONCE);
    const known = new Set(lab.machines);
    const on = ['--on', `aws:${BOOTED_REGION}:${BOOTED_TYPE}=1`, '--host', lab.address, '--mesh-port', String(port)];
    const limits = ['--join-within', '60s', '--max-wall', '3m', '--yes', '--quiet'];
    const child = spawn(process.execPath, [program, 'launch', '../killed.yaml', ...on, ...limits], {
      cwd,
      env: { ...process.env, ...ec2.environment },
      stdio: 'ignore',
    });
    const ended = new Promise((done) => child.once('close', done));
    await until(`the launch is so far: ${stage}`, () => child.exitCode !== null || STAGES[stage](machineFor(port, known)), LIFE_MS_MAX);
    await new Promise((done) => setTimeout(done, afterMs));
    // On a machine that is too busy the swarm may not form in time, and the launcher ends it and itself.
    if (!child.kill('SIGKILL')) gaveUp.add(number);
    await ended;
    return machineFor(port, known);
  }

  it(`leaves nothing, at ${kills} moments`, { timeout: LIFE_MS_MAX * (1 + kills / AT_ONCE) }, async () => {
    const rng = createRng(SEED);
    const stages = Object.keys(STAGES) as Stage[];
    for (let first = 0; first < kills; first += AT_ONCE) {
      const moments = Array.from({ length: Math.min(AT_ONCE, kills - first) }, (_, index) => ({
        number: first + index,
        stage: stages[rng.below(stages.length)] as Stage,
        afterMs: rng.below(AFTER_MS_MAX),
      }));
      const left = await Promise.all(moments.map(({ number, stage, afterMs }) => kill(number, stage, afterMs)));
      await until('all machines are off', () => lab.machines.every((machine) => !machine.isOn()), LIFE_MS_MAX);
      for (const [index, { number, stage, afterMs }] of moments.entries()) {
        const last = left[index]?.read(BOOT_LOG).match(/the end, exit \d+.*/)?.[0] ?? 'no word of its script';
        const end = left[index] === undefined ? 'no machine had been ordered' : `its machine is off: ${last}`;
        const what = gaveUp.has(number) ? 'no kill, the launcher had ended by itself' : `kill, ${afterMs} ms after "${stage}"`;
        process.stdout.write(`${number + 1}: ${what}: ${end}\n`);
      }
    }
    expect(ec2.account.alive()).toEqual([]);
    expect(lab.machines.length).toBeGreaterThan(0);
  });
});

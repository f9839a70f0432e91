// Opens the launch journals, the scout journal and the enrollment that releases left in test/golden/released. The commands
// get copies, in which the test's own folders, processes and ports take the place of the recorded ones.

import { spawn } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { CloudLaunchRequest } from '../../bootstrap/cloud.ts';
import { signalLocalInstance, startLocalInstance } from '../../bootstrap/clouds/local/instance.ts';
import { createLaunchJournal } from '../../bootstrap/launch-journal.ts';
import { Agent } from '../../node/app/enrollment/agent.ts';
import { readHostList } from '../../node/app/enrollment/host-list.ts';
import { programVersion } from '../../node/app/program-version.ts';
import { systemClock } from '../../node/app/system-clock.ts';
import { EXIT, ok } from '../../node/base/errors.ts';
import { bootId } from '../../node/base/programs/boot-id.ts';
import { networkNamespaceOf, pidNamespaceOf } from '../../node/faults/scout/journal.ts';
import { processOf } from '../../node/faults/scout/processes.ts';
import { runInProcess } from '../support/run-command.ts';
import { until } from '../support/until.ts';

const SAMPLES = join(import.meta.dirname, '../golden/released');

/** Returns a home folder that is removed after the test. */
function createHome() {
  const { path, remove } = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'quilt-released-'));
  onTestFinished(remove);
  const env = { XDG_STATE_HOME: join(path, 'state'), SHOP_FOLDER: path };
  return {
    path,
    state: join(env.XDG_STATE_HOME, 'quilt-swarm'),
    quilt: (...args: string[]) => runInProcess(args, { cwd: path, env }),
    /** Copies a sample with the private modes that Git does not store. `adapt` gets the name and the text of each file. */
    restore(sample: string, to: string, adapt = (text: string) => text): void {
      const from = join(SAMPLES, sample);
      for (const entry of readdirSync(from, { recursive: true, withFileTypes: true }).filter((each) => each.isFile())) {
        const file = join(entry.parentPath, entry.name);
        const copy = join(to, adapt(relative(from, file)));
        mkdirSync(dirname(copy), { recursive: true, mode: 0o700 });
        writeFileSync(copy, adapt(readFileSync(file, 'utf8')).replaceAll('/srv/tester', path), { mode: 0o600 });
      }
    },
  };
}

describe('a launch journal', () => {
  const RECORDS = [
    { release: 'd10c96f', runId: 'r64f86ba6c191', instanceFolder: '.quilt/machines' },
    { release: 'a6e31f57', runId: 'r903866150b6a', instanceFolder: 'shop/.quilt/machines' },
  ];

  it.each(RECORDS)('of release $release is read with every value', ({ release, runId }) => {
    const folder = join(SAMPLES, release, 'launches');
    const stored = JSON.parse(readFileSync(join(folder, `${runId}.json`), 'utf8'));
    expect(createLaunchJournal(folder).read()).toEqual({ records: [stored], problems: [] });
  });

  it.each(RECORDS)('of release $release lets reap terminate the instance', async ({ release, runId, instanceFolder }) => {
    const { path, state, restore, quilt } = createHome();
    restore(`${release}/launches`, join(state, 'launches'));
    const request = { runId, orderId: 'local-0', region: 'eu', machineTypes: ['c1'], expiresWallMs: 0, userData: 'exec sleep 600' };
    const instance = startLocalInstance(join(path, instanceFolder), `${runId}-local-0-0`, request as unknown as CloudLaunchRequest);
    onTestFinished(() => signalLocalInstance(instance, 'SIGKILL'));
    expect(instance.isAlive()).toBe(true);

    const { status, stdout, stderr } = await quilt('reap', runId, '--json');
    expect(status, stderr).toBe(EXIT.pass);
    expect(JSON.parse(stdout.trim().split('\n').at(-1)!)).toMatchObject({ event: 'ended', run: runId });
    expect(instance.isAlive()).toBe(false);
    expect(readdirSync(join(state, 'launches'))).toEqual([]);
  });
});

// The scout and its watchdogs were killed during two faults: a command that created the file `maintenance`, and a pause.
describe.runIf(process.platform === 'linux')('the scout journal of release a6e31f57', () => {
  const RECORDED = { bootId: '00000000-0000-4000-8000-000000000050', network: 'net:[4026532239]', pids: 'pid:[4026532238]' };

  it.each([
    { when: 'after a reboot, which has ended the pause', isSameBoot: false },
    { when: 'in the same boot', isSameBoot: true },
  ])('is healed $when', async ({ isSameBoot }) => {
    const { path, restore, quilt } = createHome();
    const worker = spawn('sleep', ['600']);
    onTestFinished(() => void worker.kill('SIGKILL'));
    await once(worker, 'spawn');
    const { pid, startTicks } = processOf(worker.pid!);
    const isPaused = (): boolean => /^State:\tT/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
    mkdirSync(join(path, 'shop'));
    writeFileSync(join(path, 'shop/worker.pid'), `${pid}\n`);
    writeFileSync(join(path, 'maintenance'), '');
    worker.kill('SIGSTOP');
    await until('the worker is paused', isPaused);
    const journal = join(path, 'faults');
    restore('a6e31f57/faults', journal, (text) =>
      text
        .replaceAll(/"pid": ?22,\s*"startTicks": ?"147779"/g, `"pid":${pid},"startTicks":"${startTicks}"`)
        .replaceAll(RECORDED.network, networkNamespaceOf('self'))
        .replaceAll(RECORDED.pids, pidNamespaceOf('self'))
        .replaceAll(RECORDED.bootId, isSameBoot ? bootId() : RECORDED.bootId),
    );

    const { status, stdout, stderr } = await quilt('heal', '--journal', journal);
    expect(status, stdout + stderr).toBe(EXIT.pass);
    expect(stdout).toMatch(/closed of run ref0456432182.*healed.*the command maintenance/);
    expect(stdout).toMatch(/frozen of run ref0456432182.*healed.*worker \(sleep, process 22\)/);
    expect(existsSync(join(path, 'maintenance'))).toBe(false);
    // After a reboot, the recorded PID belongs to another process, which must get no signal.
    expect(isPaused()).toBe(!isSameBoot);
    expect(readdirSync(journal)).toEqual([]);
  });
});

describe('the enrollment of release a6e31f57', () => {
  /** The samples hold no private keys. Each key was derived from 32 equal bytes. */
  const OPERATOR = { byte: 1, id: '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5' };
  const HOST = { byte: 2, id: '12D3KooWJWoaqZhDaoEFshF7Rh1bpY9ohihFhzcW6d69Lr2NASuq' };
  const REVOKED = { byte: 3, id: '12D3KooWRndVhVZPCiQwHBBBdg769GyrPUW13zxwqQyf9r3ANaba' };
  /** RFC 8410, section 7. */
  const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

  function writeKey(path: string, { byte }: { readonly byte: number }): void {
    const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, Buffer.alloc(32, byte)]), format: 'der', type: 'pkcs8' });
    writeFileSync(path, key.export({ format: 'pem', type: 'pkcs8' }), { mode: 0o600 });
  }

  function restoreAgentFolder({ path, restore }: ReturnType<typeof createHome>): string {
    const folder = join(path, 'agent');
    restore('a6e31f57/agent', folder);
    writeKey(join(folder, 'host.key'), HOST);
    return folder;
  }

  it('has a host whose key is known, and one that was never reached', () => {
    const hosts = [
      { address: '127.0.0.1:20410', key: HOST.id },
      { address: '127.0.0.1:20411', key: null },
    ];
    expect(readHostList(join(SAMPLES, 'a6e31f57/enrollment'))).toEqual(ok(hosts));
  });

  it("has an agent's folder with an enrolled and a revoked operator", async () => {
    const home = createHome();
    const stdout = `host      ${HOST.id}\noperator  ${OPERATOR.id}  enrolled\noperator  ${REVOKED.id}  revoked\n`;
    expect(await home.quilt('agent', 'list', '--data', restoreAgentFolder(home))).toEqual({ status: EXIT.pass, stdout, stderr: '' });
  });

  it.each([
    { who: 'enrolled', operator: OPERATOR, answer: 'ready, role=shop' },
    { who: 'revoked', operator: REVOKED, answer: 'revoked' },
  ])('tells the $who operator "$answer"', async ({ operator, answer }) => {
    const home = createHome();
    const agent = new Agent({
      folder: restoreAgentFolder(home),
      listen: { host: '127.0.0.1', port: 0 },
      operators: [OPERATOR.id, REVOKED.id],
      clock: systemClock,
      log: () => {},
      version: programVersion,
      labels: () => ok({ labels: { role: 'shop' }, commandLabels: [] }),
      startScout: () => expect.unreachable('listing the hosts starts no scout'),
    });
    const started = await agent.start();
    onTestFinished(async () => void (await agent.close()));
    if (!started.ok) throw new Error(started.problems[0]?.message);
    const address = `127.0.0.1:${started.value.port}`;
    const folder = join(home.state, 'enrollment');
    home.restore('a6e31f57/enrollment', folder, (text) => text.replace('127.0.0.1:20410', address));
    writeKey(join(folder, 'private.key'), operator);

    const lines = (await home.quilt('hosts', 'list', address)).stdout.trim().split('\n');
    expect([lines[0], lines[1], lines.at(-1)]).toEqual([`operator ${operator.id}`, expect.stringContaining(answer), `  key ${HOST.id}`]);
  });
});

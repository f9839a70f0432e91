// Tests the agent and the operator's client over real connections on loopback, with a mock scout and a manual clock.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { loadOrMakeIdentity, makeIdentity } from '../../../node/adapters/identity.ts';
import { makeSwarm, makeTicket } from '../../../node/app/control/operator.ts';
import { Agent } from '../../../node/app/enrollment/agent.ts';
import { revokeOperator } from '../../../node/app/enrollment/agent-folder.ts';
import { openHostClients } from '../../../node/app/enrollment/host-client.ts';
import { lastingKeyPath, readHostList } from '../../../node/app/enrollment/host-list.ts';
import { parseAgentAddress } from '../../../node/app/enrollment/protocol.ts';
import { needsScouts, openRemoteScouts } from '../../../node/app/enrollment/remote-scouts.ts';
import type { ScoutStart } from '../../../node/app/enrollment/scout-process.ts';
import { daemonSetManifest, systemdUnit } from '../../../node/app/enrollment/service-files.ts';
import type { Seed } from '../../../node/app/run/compose-seed.ts';
import { ok, type Problem, type Result } from '../../../node/base/errors.ts';
import type { Threshold } from '../../../node/stats/threshold-syntax.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { until } from '../../support/until.ts';

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.problems[0]?.message);
  return result.value;
}
const codesOf = (result: Result<unknown>): string[] => (result.ok ? [] : result.problems.map(({ code }) => code));

function invitation(validMs = 600_000) {
  const fields = { seeds: ['/ip4/127.0.0.1/tcp/1/p2p/seed'], expectNodes: 1, witnesses: 1, joinWithinMs: 1000, program: '1' };
  return { type: 'invite', ticket: unwrap(makeTicket(makeSwarm(), { ...fields, validMs })), seed: 'seed' } as const;
}

async function openHost(exitCode = 0) {
  const root = mkdtempSync(join(tmpdir(), 'quilt-agent-'));
  const keyOf = (name: string): string => unwrap(loadOrMakeIdentity(lastingKeyPath(join(root, name)))).nodeId;
  const clock = createManualRuntimeClock();
  const scouts: (ScoutStart & { hasLeft: boolean })[] = [];
  const folder = join(root, 'agent');
  const agent = new Agent({
    folder,
    listen: { host: '127.0.0.1', port: 0 },
    operators: [keyOf('ann'), keyOf('bob')],
    clock: { ...clock, wallMs: wallNowMs },
    log: () => {},
    version: () => '1',
    labels: () => ok({ labels: { host: 'one' }, commandLabels: ['role'] }),
    startScout(start) {
      const scout = { ...start, hasLeft: false };
      scouts.push(scout);
      const { promise, resolve } = Promise.withResolvers<{ code: number; output: string }>();
      const leave = (): void => {
        scout.hasLeft = true;
        resolve({ code: exitCode, output: '' });
      };
      return { exited: promise, leave, abandon: leave };
    },
  });
  const { port, hostKey } = unwrap(await agent.start());
  const address = `127.0.0.1:${port}`;
  onTestFinished(async () => {
    await agent.close();
    rmSync(root, { recursive: true });
  });
  async function clientOf(name: string, key: string | null = null) {
    keyOf(name);
    const { clients, close } = unwrap(await openHostClients(join(root, name), [{ address, key }]));
    onTestFinished(close);
    return clients[0]!;
  }
  return { root, folder, clock, scouts, address, hostKey, keyOf, clientOf };
}

it('starts nothing for a key that is not enrolled, an expired ticket, or a client that expects another host', async () => {
  const { clientOf, scouts } = await openHost();
  expect(codesOf(await (await clientOf('eve')).request(invitation()))).toEqual(['QUILT_HOST_REJECTED']);
  expect(codesOf(await (await clientOf('ann')).request(invitation(-1)))).toEqual(['QUILT_TICKET_EXPIRED']);
  expect(codesOf(await (await clientOf('ann', makeIdentity().nodeId)).request(invitation()))).toEqual(['QUILT_HOST_KEY']);
  expect(scouts).toEqual([]);
});

it("records the host's key at the first connection", async () => {
  const { clientOf, root, address, hostKey } = await openHost();
  expect(await (await clientOf('ann')).status()).toEqual(ok({ labels: { host: 'one' }, commandLabels: ['role'] }));
  expect(readHostList(join(root, 'ann'))).toEqual(ok([{ address, key: hostKey }]));
});

it('serves one run at a time, which another operator can neither take over nor end', async () => {
  const { clientOf, scouts } = await openHost();
  const [ann, bob] = [await clientOf('ann'), await clientOf('bob')];
  const first = invitation();
  expect(unwrap(await ann.request(first))).toEqual(unwrap(await ann.request(first)));
  expect(codesOf(await ann.request(invitation()))).toEqual(['QUILT_HOST_BUSY']);
  expect(codesOf(await bob.request(first))).toEqual(['QUILT_HOST_BUSY']);
  const release = { type: 'release', swarmId: scouts[0]!.dataFolder.split('/').at(-1)! } as const;
  await bob.request(release);
  expect(scouts).toMatchObject([{ hasLeft: false }]);
  await ann.request(release);
  expect(codesOf(await ann.request(first))).toEqual(['QUILT_HOST_SCOUT']);
  unwrap(await bob.request(invitation()));
  expect(scouts).toMatchObject([{ hasLeft: true }, { hasLeft: false }]);
});

it('ends the run of a key that is revoked on the host, and refuses that key from then on', async () => {
  const { clientOf, scouts, folder, keyOf, clock } = await openHost();
  const ann = await clientOf('ann');
  unwrap(await ann.request(invitation()));
  unwrap(revokeOperator(folder, keyOf('ann')));
  await clock.advance(500);
  expect(scouts).toMatchObject([{ hasLeft: true }]);
  expect(codesOf(await ann.request(invitation()))).toEqual(['QUILT_HOST_REVOKED']);
  expect(codesOf(await (await clientOf('ann')).status())).toEqual(['QUILT_HOST_REJECTED']);
  expect(codesOf(await (await clientOf('bob')).status())).toEqual([]);
});

it('tells an operator who revokes its key that a fault remains', async () => {
  const ann = await (await openHost(114)).clientOf('ann');
  unwrap(await ann.request(invitation()));
  expect(codesOf(await ann.request({ type: 'revoke' }))).toEqual(['QUILT_HOST_UNHEALED']);
});

/** Returns a socket that leads to this seed through an agent and its operator. */
async function tunnelTo(seed: Server): Promise<Socket> {
  const { clientOf, scouts } = await openHost();
  await once(seed.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void seed.close());
  const tunnel = { host: '127.0.0.1', port: (seed.address() as AddressInfo).port };
  unwrap(await (await clientOf('ann')).request(invitation(), { tunnel }));
  return connect(scouts[0]!.link.tunnel!.port, '127.0.0.1');
}

it('carries more data to the seed and back than any buffer holds', async () => {
  const socket = await tunnelTo(createServer((socket) => socket.on('error', () => {}).pipe(socket)));
  const sent = Buffer.alloc(12_000_000, 'seventeen letters');
  socket.write(sent);
  const chunks: Buffer[] = [];
  for await (const chunk of socket) if (chunks.push(chunk) && socket.bytesRead - socket.readableLength >= sent.length) break;
  expect(Buffer.concat(chunks).equals(sent)).toBe(true);
});

it('delivers all that the seed sent before it closed to a scout that reads slowly', async () => {
  const sent = Buffer.alloc(30_000_000, 'seventeen letters');
  const socket = await tunnelTo(createServer((socket) => socket.on('error', () => {}).end(sent)));
  const chunks: Buffer[] = [];
  let receivedBytes = 0;
  for await (const chunk of socket) {
    chunks.push(chunk);
    receivedBytes += chunk.length;
    const hasPassedMark = receivedBytes % 2_000_000 < chunk.length;
    if (hasPassedMark) await sleep(100);
  }
  expect(receivedBytes).toBe(sent.length);
  expect(Buffer.concat(chunks).equals(sent)).toBe(true);
});

it('names an absent host, and continues without it only if it is not needed', async () => {
  const { root, address, clock } = await openHost();
  const hosts = [address, '127.0.0.1:1'].map((each) => ({ address: each, key: null }));
  const lines: string[] = [];
  const skipAhead = (_: number, callback: () => void) => {
    clock.jump(20_000);
    callback();
    return () => {};
  };
  const open = (needed: number) =>
    openRemoteScouts(hosts, {
      folder: join(root, 'ann'),
      clock: { ...clock, after: skipAhead },
      log: (line) => lines.push(line),
      lacking: ({ length }): Problem[] => (length < needed ? [{ code: 'QUILT_FAULT_NOBODY', message: '' }] : []),
    });
  const remote = unwrap(await open(1));
  await remote.close();
  expect(remote.enrolledHosts).toEqual({ invited: [expect.any(String)], absent: ['127.0.0.1:1'], areRequired: false });
  expect(lines[0]).toMatch(/^continuing without host 127.0.0.1:1: cannot be reached \(ECONNREFUSED\)/);
  expect(codesOf(await open(2))).toEqual(['QUILT_HOST_UNREACHABLE', 'QUILT_FAULT_NOBODY']);
  expect(lines.at(-1)).toMatch(/^waiting up to 30 s for host 127.0.0.1:1/);
});

it('gives a slow scout the setupTimeout to join', async () => {
  const { root, address, scouts } = await openHost();
  const clock = createManualRuntimeClock();
  const init = { folder: join(root, 'ann'), clock, log: () => {}, lacking: () => [], setupMsMax: 300_000 };
  const remote = unwrap(await openRemoteScouts([{ address, key: null }], init));
  onTestFinished(remote.close);
  const node = { self: 'seed', status: () => ({ phase: 'forming', nodes: [] }) };
  const seed = { ticket: invitation().ticket, swarm: makeSwarm(), localAddresses: ['/ip4/127.0.0.1/tcp/1'], node };
  const invited = remote.invite(seed as unknown as Seed);
  await until('the scout is started', () => scouts.length === 1);
  await clock.advance(40_000);
  expect(await Promise.race([invited, 'waiting'])).toBe('waiting');
  clock.jump(260_000);
  await clock.advance(100);
  expect(await invited).toMatchObject({ problems: [{ message: expect.stringContaining('did not join within 300 s') }] });
});

it.each([
  ['host_cpu', true],
  ['process_restarts', true],
  ['http_req_failed', false],
])('uses the enrolled hosts for a condition on %s: %s', (metric, expected) => {
  const conditions = [{ metric } as Threshold];
  const faultSchedule = { faults: [], steady: conditions, steadyWindowMs: 5000, scoutsExpected: 0 };
  expect([needsScouts({ thresholds: conditions }), needsScouts({ thresholds: [], faultSchedule })]).toEqual([expected, expected]);
});

it.each([
  ['db', { host: 'db', port: 4100 }],
  ['10.0.0.1:7', { host: '10.0.0.1', port: 7 }],
  ['fd00::1', { host: 'fd00::1', port: 4100 }],
  ['[fd00::1]:7', { host: 'fd00::1', port: 7 }],
  ['4100', null],
  ['db:0', null],
  ['http://db', null],
])('parses the address %s', (text, expected) => expect(parseAgentAddress(text)).toEqual(expected));

it('prints service files that keep their arguments and let a host heal', () => {
  const unit = systemdUnit(['/opt/my node'], ['--label', 'a=5%$']).split('\n');
  expect(unit).toEqual(expect.arrayContaining(['ExecStart="/opt/my node" agent --label "a=5%%$$"', 'KillMode=process']));
  expect(systemdUnit(['node'], [], '/opt/my runtime').split('\n')).toContain('Environment="LD_LIBRARY_PATH=/opt/my runtime"');
  const [, config, daemonSet] = parseAllDocuments(daemonSetManifest('image', [], 'labels: {}\n')).map((each) => each.toJS());
  expect(config.data).toEqual({ 'scout.yaml': 'labels: {}\n' });
  expect(daemonSet.spec.template.spec).toMatchObject({ hostPID: true, containers: [{ securityContext: { runAsUser: 0 } }] });
});

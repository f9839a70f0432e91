// Tests a run with hostile peers on loopback: unauthenticated TCP clients, an insider that has the swarm key and sends
// valid and invalid protocol messages, garbage on the control socket, and commands signed with the wrong key. The run
// must deliver its plan and pass, `status` must count every rejection, and no legitimate node may be lost.

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { encode } from '@ipld/dag-cbor';
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { decodeTicket, type Ticket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { type Identity, makeIdentity } from '../../../node/adapters/identity.ts';
import { createHost, type Libp2pHost } from '../../../node/adapters/mesh/host.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { signCommand } from '../../../node/core/codec/command-signing.ts';
import { encodeDelivery } from '../../../node/core/codec/delivery-codec.ts';
import { createProver, ed25519Keys } from '../../../node/core/codec/delivery-proofs.ts';
import { createEntryCodec } from '../../../node/core/codec/entry-codec.ts';
import { createMessageCodec } from '../../../node/core/codec/message-codec.ts';
import type { DeliveryMessage, ProvenFrame } from '../../../node/core/delivery/messages.ts';
import {
  type Entry,
  type EntryBodies,
  type EntryDraft,
  type EntryKind,
  type Message,
  type OperatorCommand,
  WIRE_VERSION,
} from '../../../node/core/messages.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { socketPathOf } from '../../../node/runtime/control.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { readWindowFile } from '../../../node/runtime/statistics/window-file.ts';
import { encodeWindow } from '../../../node/stats/window-codec.ts';
import { LOAD_LINE } from '../../support/progress.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const GARBAGE = randomBytes(10 * 1024 * 1024);
const SLOW_CLIENTS = 40;
const FLOOD_MESSAGES = 5000;

let harness: SwarmHarness;
const cleanups: (() => unknown)[] = [];
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});
afterAll(() => harness.close());

function sendRaw(portOrPath: number | string, bytes: Uint8Array | string): Socket {
  const socket = typeof portOrPath === 'number' ? connect(portOrPath, '127.0.0.1') : connect(portOrPath);
  socket.on('error', () => {});
  socket.write(bytes);
  cleanups.push(() => socket.destroy());
  return socket;
}

async function startInsider({ swarmKey, swarmId }: Ticket, seed: Uint8Array, addresses: readonly string[]): Promise<Libp2pHost> {
  const topics = ['entries', 'heartbeats'].map((topic) => `quilt/${WIRE_VERSION}/${swarmId}/${topic}`);
  const init = { privateKey: seed, swarmKey, swarmId, listen: [], seeds: [], handlers: undefined as never };
  const host = await createHost(init, { ...DEFAULT_MESH_LIMITS, gossipBytesMax: 64 * 1024 * 1024 }, topics, {});
  await host.start();
  cleanups.push(() => host.stop());
  for (const address of addresses) await host.dial(multiaddr(address));
  const { gossip } = host.services;
  for (const topic of topics) gossip.subscribe(topic);
  await until('all nodes subscribe to its gossip', () => topics.every((topic) => gossip.getSubscribers(topic).length === addresses.length));
  return host;
}

/** Sends the chunks to every connected peer on a stream of the protocol. Resets and backpressure are expected. */
async function sendToAll(host: Libp2pHost, protocol: string, chunks: readonly Uint8Array[]): Promise<void> {
  const sendTo = async (connection: Connection): Promise<void> => {
    const stream = await connection.newStream(protocol);
    for (const chunk of chunks) if (!stream.send(chunk)) await stream.onDrain({ signal: AbortSignal.timeout(1000) });
  };
  await Promise.allSettled(host.getConnections().map(sendTo));
}

const framed = (bytes: Uint8Array): Uint8Array => {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.byteLength);
  return Buffer.concat([length, bytes]);
};

/** Builds the log entries that an insider might try to write. They are sealed with its own key unless noted. */
function hostileEntries({ swarmId }: Ticket, status: StatusView): { entries: Entry[]; foreign: Entry; forged: Entry } {
  const insiderIdentity = makeIdentity();
  const codec = createEntryCodec(swarmId);
  const other = makeIdentity();
  const runId = status.runId ?? '';
  const signedCommand = (what: OperatorCommand) => signCommand(swarmId, what, (bytes) => other.sign(bytes));
  const entries: Entry[] = [];
  const write = <K extends EntryKind>(kind: K, body: EntryBodies[K], overrides: Partial<Entry> = {}): Entry => {
    const last = entries.at(-1);
    const header = { author: insiderIdentity.nodeId, seq: entries.length + 1, prev: last?.hash ?? '', lamport: entries.length + 1 };
    const entry = codec.seal({ ...header, ...overrides, kind, body } as unknown as EntryDraft, (hash) => insiderIdentity.sign(hash));
    return entry;
  };
  const add = <K extends EntryKind>(kind: K, body: EntryBodies[K]): void => void entries.push(write(kind, body));
  const decision = { author: status.coordinator ?? '', seq: 1 };
  const loadNode = status.nodes.find(({ load }) => load)?.node ?? '';
  const capabilities = { types: ['http'], cores: 64, memoryMb: 1, capacityMillicores: 64_000, labels: {} };
  add('hello', {
    incarnation: 1,
    voter: true,
    role: 'witness',
    capabilities: { ...capabilities, types: [] },
    addresses: ['/junk'],
    version: '99',
  });
  add('vote', { term: 999_999, candidate: insiderIdentity.nodeId });
  add('lead', { term: 999_999, base: null });
  add('roster', { term: 999_999, previous: null, manifest: decision, add: [], movableFromMs: 0 });
  add('down', { term: 999_999, previous: decision, nodes: [{ node: loadNode, silentMs: 0 }] });
  add('phase', { term: 999_999, previous: decision, phase: 'sealed', atSwarmMs: 0, reason: 'stopped', message: 'mine', exit: 'pass' });
  add('phase', { term: status.term, previous: decision, phase: 'draining', atSwarmMs: 0, reason: 'stopped', message: 'mine', exit: null });
  add('claim', { decision, claims: Array.from({ length: status.shards }, (_, shard) => ({ shard, epoch: 99 })) });
  add('stop', signedCommand({ order: 'stop', runId, mode: 'now', reason: 'mine' }));
  add('scale', signedCommand({ order: 'scale', runId, scale: { group: '*', factor: 0, atMs: 0 } }));
  add('done', { windowLast: 1, teardownFailures: 9 });
  // A wrong predecessor, a gap in the chain, another author's ID, and another swarm's ID.
  entries.push(write('bye', { reason: 'x' }, { prev: '00'.repeat(32) }));
  entries.push(write('bye', { reason: 'x' }, { seq: 500, prev: '11'.repeat(32), lamport: 500 }));
  const forged = write('bye', { reason: 'x' }, { author: loadNode, seq: 1, prev: '' });
  const otherSwarmCodec = createEntryCodec('another-swarm');
  const draft = {
    author: insiderIdentity.nodeId,
    seq: 1,
    prev: '',
    lamport: 1,
    kind: 'bye',
    body: { reason: 'x' },
  } as unknown as EntryDraft;
  return { entries, forged, foreign: otherSwarmCodec.seal(draft, (hash) => insiderIdentity.sign(hash)) };
}

function hostileMessages(status: StatusView): Message[] {
  const term = 999_999;
  const ack = {
    heartbeat: 9,
    reportSentMs: 0,
    swarmMs: -1e15,
    decision: null,
    granted: true,
    settled: true,
  };
  return [
    { type: 'vote-request', term, pre: false, chainTerm: term, chainLength: 1e9 },
    { type: 'vote-response', term: status.term, pre: false, granted: true, termMax: term },
    { type: 'status-report', term: status.term, heartbeat: 1e9, sentMs: 0 },
    { type: 'status-ack', term: status.term, ...ack },
    { type: 'status-ack', term, ...ack },
    { type: 'have', have: Object.fromEntries(Array.from({ length: 5000 }, (_, index) => [`nobody-${index}`, 1e6])), digest: 1, full: true },
    { type: 'want', after: {}, full: true },
  ];
}

async function attackLog(host: Libp2pHost, ticket: Ticket, status: StatusView): Promise<void> {
  const { swarmId } = ticket;
  const entryCodec = createEntryCodec(swarmId);
  const codec = createMessageCodec(entryCodec);
  const { entries, forged, foreign } = hostileEntries(ticket, status);
  const envelopes = [
    ...codec.encodeEntries([...entries, forged], 1e6),
    encode({ v: WIRE_VERSION, type: 'entries', entries: [createEntryCodec('another-swarm').encode(foreign)] }),
  ];
  const heartbeat = encode({ v: WIRE_VERSION, type: 'heartbeat', term: 999_999, heartbeat: 1e9, swarmMs: 0 });
  const garbage = GARBAGE.subarray(0, 1000);
  await sendToAll(
    host,
    `/quilt/${WIRE_VERSION}/${swarmId}/direct`,
    [...envelopes, ...hostileMessages(status).map((message) => codec.encodeMessage(message)), heartbeat, garbage].map(framed),
  );
  for (const bytes of [...envelopes, garbage]) await host.services.gossip.publish(`quilt/${WIRE_VERSION}/${swarmId}/entries`, bytes);
  for (const bytes of [heartbeat, envelopes[0] ?? garbage, garbage])
    await host.services.gossip.publish(`quilt/${WIRE_VERSION}/${swarmId}/heartbeats`, bytes);
}

async function attackStreams(host: Libp2pHost, { swarmId }: Ticket): Promise<void> {
  const stop = signCommand(swarmId, { order: 'stop', runId: 'x', mode: 'now', reason: 'x' }, (bytes) => makeIdentity().sign(bytes));
  const requests = [
    'null',
    '{}',
    '[1]',
    '{"ask":"dance"}',
    `{"ask":"order","order":"${Buffer.from(encode(stop)).toString('base64')}"}`,
    '{"ask":"order","order":"9g=="}',
  ];
  for (const request of requests) await sendToAll(host, `/quilt/${WIRE_VERSION}/${swarmId}/control`, [framed(Buffer.from(request))]);
  await sendToAll(host, `/quilt/${WIRE_VERSION}/${swarmId}/blob`, [framed(Buffer.from('../../operator.key'))]);
  const swarmProtocols = ['direct', 'delivery', 'control', 'blob', 'examples', 'logs'].map(
    (name) => `/quilt/${WIRE_VERSION}/${swarmId}/${name}`,
  );
  const libp2pProtocols = ['/meshsub/1.2.0', '/ipfs/id/1.0.0', '/libp2p/circuit/relay/0.2.0/hop'];
  await Promise.all([...swarmProtocols, ...libp2pProtocols].map((protocol) => sendToAll(host, protocol, [GARBAGE])));
}

/**
 * Joins with a `hello` entry, then forges a victim's windows and acknowledgments, repeats its own window, and floods.
 * The member never reports its status, so it is assigned no load.
 */
async function attackDelivery(
  host: Libp2pHost,
  insiderIdentity: Identity,
  { swarmId }: Ticket,
  status: StatusView,
  waitUntilKnown: () => Promise<unknown>,
): Promise<void> {
  const entryCodec = createEntryCodec(swarmId);
  const capabilities = { types: [], cores: 1, memoryMb: 1, capacityMillicores: 0, labels: {} };
  const body = { incarnation: 1, voter: false, role: 'load' as const, capabilities, addresses: [], version: '99' };
  const hello = entryCodec.seal({ author: insiderIdentity.nodeId, seq: 1, prev: '', lamport: 1, kind: 'hello', body }, (hash) =>
    insiderIdentity.sign(hash),
  );
  await sendToAll(host, `/quilt/${WIRE_VERSION}/${swarmId}/direct`, createMessageCodec(entryCodec).encodeEntries([hello], 1e6).map(framed));
  await waitUntilKnown();

  const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
  const prove = createProver(swarmId, ed25519Keys(insiderIdentity.seed));
  const frame = (number: number, metric: string): ProvenFrame => {
    const series = [{ metric, tags: {}, data: { kind: 'counter' as const, sum: 1 } }];
    const payload = encodeWindow({ number, startMs: 0, durationMs: 1000, series, errors: [], health, load: [] });
    return { number, payload, proof: prove({ number, payload }, null) };
  };
  const loadNode = status.nodes.find(({ load }) => load)?.node ?? '';
  const groups = Array.from({ length: 30 }, (_, index) => [{ node: loadNode, frame: frame(index + 1, 'forged') }]);
  const origin = `${loadNode}/1`;
  const ownWindow: DeliveryMessage = { type: 'windows', serial: 1, last: 1, isFirstOffer: true, frames: [frame(1, 'repeated')] };
  const messages: DeliveryMessage[] = [
    { type: 'progress', origin, have: { [origin]: 1 }, want: [], request: 1, serving: 0, sent: {}, unmergeable: [] },
    { type: 'batches', batches: [{ origin, seq: 1, groups, signature: new Uint8Array(64) }] },
    { type: 'ack', serial: 2 ** 40, upTo: 2 ** 40, missing: [], credit: 0 },
    { ...ownWindow, isFirstOffer: false },
    { ...ownWindow, last: 2, frames: [{ ...frame(1, 'forged'), number: 2 }] },
  ];
  const flood = Buffer.concat(new Array<Uint8Array>(FLOOD_MESSAGES).fill(framed(encodeDelivery(ownWindow))));
  await sendToAll(host, `/quilt/${WIRE_VERSION}/${swarmId}/delivery`, [
    ...[...messages.map(encodeDelivery), Uint8Array.of(0, 9)].map(framed),
    flood,
  ]);
}

function attackSockets(ports: readonly number[], controlPath: string): void {
  for (const port of ports) {
    sendRaw(port, GARBAGE);
    sendRaw(port, 'GET / HTTP/1.1\r\n\r\n');
    for (let index = 0; index < SLOW_CLIENTS; index++) sendRaw(port, 'x');
  }
  for (const text of [GARBAGE, 'null\n', '{"ask":"dance"}\n', `{"ask":"order","order":"${'A'.repeat(3_000_000)}"}\n`, '{"ask":'])
    sendRaw(controlPath, text);
}

it('passes under attack and counts the rejections', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
  const command = harness.start('run', harness.scenario('attacked', { holdS: 20 }), '--nodes', '2', '--json');
  await until('the run folder exists', () => LOAD_LINE.test(command.err()), SWARM_TIMEOUT_MS);
  const folder = harness.runFolder();
  const seed = seedFolder(folder);
  const status = await harness.untilStatus(seed, 'the load is running', ({ board }) => board.endpointsActive === 12, true);
  const ticket = decodeTicket(readFileSync(join(folder, 'ticket'), 'utf8'), wallNowMs());
  if (!ticket.ok) throw new Error('no ticket');
  const entriesFile = readFileSync(join(folder, 'entries.jsonl'), 'utf8');
  const addresses = [
    ...new Set(
      [...ticket.value.seeds, ...entriesFile.matchAll(/"(\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/\w+)"/g)].map((found) =>
        typeof found === 'string' ? found : (found[1] ?? ''),
      ),
    ),
  ];
  const insiderIdentity = makeIdentity();
  const host = await startInsider(ticket.value, insiderIdentity.seed, addresses);
  await attackLog(host, ticket.value, status);
  const waitUntilKnown = () =>
    harness.untilStatus(seed, 'the member is known', ({ nodes }) => nodes.some(({ node }) => node === insiderIdentity.nodeId));
  await attackDelivery(host, insiderIdentity, ticket.value, status, waitUntilKnown);
  await harness.untilStatus(seed, 'the flood is rate-limited', ({ counters }) => (counters['delivery-over-limit'] ?? 0) > 0);
  await attackStreams(host, ticket.value);
  attackSockets(
    addresses.map((address) => Number(address.split('/')[4])),
    socketPathOf(seed),
  );
  // The inputs arrive on separate connections and streams, so one counter says nothing about the others.
  let missingCounters = [
    'refusedConnections',
    'malformed-message',
    'malformed-gossip',
    'bad-signature',
    'malformed\n',
    'refusedRequests',
    'log broken-chain',
    'batches-of-a-non-voter',
    'progress-of-a-non-voter',
    'ack-of-a-non-voter',
    'windows-without-proof',
    'malformed-delivery',
  ];
  const readMissingCounters = async (): Promise<string[]> => {
    const counters = Object.entries((await harness.status(seed))?.counters ?? {});
    const counted = counters.flatMap(([name, count]) => (count > 0 ? [name] : [])).join('\n');
    missingCounters = missingCounters.filter((name) => !counted.includes(name));
    return missingCounters;
  };
  await expect.poll(readMissingCounters, { timeout: SWARM_TIMEOUT_MS, interval: 100 }).toEqual([]);

  expectPassed(await command.ended, command.out(), command.err());
  const summary = JSON.parse(command.out()) as Summary;
  expect(summary).toMatchObject({ run: { end: 'completed' } });
  expect(summary.load.total).toMatchObject({ livesDue: 12, started: 12, finished: 12 });
  expect(summary.nodes.map(({ state }) => state)).not.toContain('lost');
  expect(summary.integrity.gaps).toEqual([]);
  const stored = [...readWindowFile(join(folder, 'windows.bin'))];
  expect(stored.filter(({ node }) => node === insiderIdentity.nodeId)).toHaveLength(1);
  expect(stored.filter(({ frame }) => Buffer.from(frame.payload).includes('forged'))).toEqual([]);
  expect(harness.processes()).toEqual([]);
});

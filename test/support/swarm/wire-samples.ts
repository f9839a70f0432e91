// One example of every log entry and message in the wire protocol, with all fields set. They are the input of the
// golden fixture and the fuzz tests.

import { identityFromSeed } from '../../../node/adapters/identity.ts';
import { signCommand } from '../../../node/core/codec/command-signing.ts';
import { createEntryCodec } from '../../../node/core/codec/entry-codec.ts';
import type {
  Capabilities,
  Entry,
  EntryBodies,
  EntryDraft,
  EntryKind,
  Gossip,
  Message,
  OperatorCommand,
} from '../../../node/core/messages.ts';

export const SWARM = 'golden-swarm';
export const author = identityFromSeed(new Uint8Array(32).fill(1));
export const operator = identityFromSeed(new Uint8Array(32).fill(2));
export const entryCodec = createEntryCodec(SWARM);

const capabilities: Capabilities = {
  types: ['http', 'websocket'],
  cores: 4,
  memoryMb: 7936,
  capacityMillicores: 3600,
  labels: { region: 'eu-1' },
};
const decision = { author: author.nodeId, seq: 7 };
const signed = (command: OperatorCommand) => signCommand(SWARM, command, operator.sign);

export const sampleCommands: { readonly [K in OperatorCommand['order']]: Extract<OperatorCommand, { order: K }> } = {
  manifest: {
    order: 'manifest',
    manifest: {
      runId: 'run-1',
      scenarioName: 'demo',
      bundleHash: 'b'.repeat(64),
      planHash: 'c'.repeat(64),
      targets: ['127.0.0.1:8080'],
      onNodeLoss: { kind: 'tolerate', percent: 12.5 },
      onCoordinatorLoss: 'reelect',
      wallMsMax: 600_000,
      setupMsMax: 60_000,
      submittedWallMs: 1_800_000_000_000,
    },
  },
  stop: { order: 'stop', runId: 'run-1', mode: 'drain', reason: 'enough' },
  scale: { order: 'scale', runId: 'run-1', scale: { group: '*', factor: 1.5, atMs: 30_000 } },
  fault: { order: 'fault', runId: 'run-1', fault: { kind: 'kill', target: { role: 'coordinator' }, times: [1, 2.5, null, true] } },
};

export const sampleBodies: { readonly [K in EntryKind]: EntryBodies[K] } = {
  hello: {
    incarnation: 2,
    voter: true,
    role: 'load',
    capabilities,
    addresses: [`/ip4/127.0.0.1/tcp/4001/p2p/${author.nodeId}`],
    version: '0.1.0',
  },
  vote: { term: 3, candidate: author.nodeId },
  lead: { term: 3, base: decision },
  roster: {
    term: 3,
    previous: decision,
    manifest: decision,
    add: [
      { node: author.nodeId, voter: true, role: 'load', capabilities },
      { node: operator.nodeId, voter: false, role: 'scout', capabilities },
    ],
    movableFromMs: -1,
  },
  manifest: signed(sampleCommands.manifest),
  stop: signed(sampleCommands.stop),
  scale: signed(sampleCommands.scale),
  fault: signed(sampleCommands.fault),
  'fault-report': { message: { say: 'here', addresses: ['203.0.113.5'] } },
  claim: {
    decision,
    claims: [
      { shard: 0, epoch: 1 },
      { shard: 41, epoch: 2 },
    ],
  },
  release: { claims: [{ shard: 41, epoch: 2 }], reason: 'leaving' },
  meeting: { facts: [{ meeting: 5, values: { id: 'm-5', pin: '0815' } }], torndown: [4] },
  ready: { decision, problem: { reason: 'setup-failed', message: 'no python3' } },
  done: { windowLast: 31, teardownFailures: 0 },
  down: { term: 3, previous: decision, nodes: [{ node: author.nodeId, silentMs: 6812.25 }] },
  committee: { term: 3, previous: decision, voters: [author.nodeId], outgoing: [author.nodeId] },
  accept: { term: 3, length: 9, decision },
  addresses: { addresses: ['/ip4/203.0.113.5/tcp/4001'] },
  redundancy: { term: 3, warning: 'the run would not survive the loss of seed' },
  returned: { term: 2 },
  progress: {
    checkpoints: [{ shard: 4, epoch: 2, atMs: 1500.5, isFinal: true, data: Uint8Array.of(1, 2, 3) }],
    unstarted: [{ shard: 5, epoch: 1 }],
  },
  phase: {
    term: 3,
    previous: decision,
    phase: 'running',
    atSwarmMs: 1_800_000_000_123.5,
    reason: null,
    message: 'all ready',
    exit: 'pass',
  },
  bye: { reason: 'sealed' },
  trouble: { isPreflight: true, troubles: [{ work: [0, -2], message: 'cannot run group calls: no sipp' }] },
  yield: { claims: [{ shard: 6, epoch: 1 }] },
  move: { term: 3, previous: decision, moves: [{ shard: 6, epoch: 1, to: author.nodeId, releaseSeq: 12 }] },
  complete: { claims: [{ shard: 7, epoch: 2 }] },
  setup: { stage: 'part', data: 'c2VjcmV0', problem: null },
};

/** The order in which the golden files list the kinds. */
const ENTRY_KINDS = [
  'hello',
  'vote',
  'lead',
  'roster',
  'manifest',
  'stop',
  'scale',
  'fault',
  'claim',
  'release',
  'meeting',
  'ready',
  'done',
  'down',
  'phase',
  'bye',
  'committee',
  'accept',
  'returned',
  'complete',
  'setup',
  'addresses',
  'redundancy',
  'progress',
  'trouble',
  'yield',
  'move',
  'fault-report',
] as const;

/** A chain of one entry per kind, in the order of ENTRY_KINDS. */
export function sampleEntries(): Entry[] {
  let prev = '';
  return ENTRY_KINDS.map((kind, index) => {
    const draft = { author: author.nodeId, seq: index + 1, prev, lamport: 10 * (index + 1), kind, body: sampleBodies[kind] } as EntryDraft;
    const entry = entryCodec.seal(draft, author.sign);
    prev = entry.hash;
    return entry;
  });
}

export function sampleGossip(): { readonly [T in Gossip['type']]: Extract<Gossip, { type: T }> } {
  return {
    entries: { type: 'entries', entries: sampleEntries().slice(0, 2) },
    heartbeat: { type: 'heartbeat', term: 3, heartbeat: 77, swarmMs: 1000.25 },
  };
}

export function sampleMessages(): { readonly [T in Message['type']]: Extract<Message, { type: T }> } {
  return {
    have: { type: 'have', have: { [author.nodeId]: 16 }, digest: 123_456, full: true },
    want: { type: 'want', after: { [author.nodeId]: 3 }, full: false },
    entries: { type: 'entries', entries: sampleEntries().slice(1, 3) },
    heartbeat: sampleGossip().heartbeat,
    checkpoints: { type: 'checkpoints', checkpoints: [{ shard: 4, epoch: 2, atMs: 1500.5, isFinal: true, data: Uint8Array.of(1, 2, 3) }] },
    'time-request': { type: 'time-request', sentMs: 7.5 },
    'time-response': { type: 'time-response', sentMs: 7.5, term: 3, swarmMs: 1000.25 },
    'vote-request': { type: 'vote-request', term: 4, pre: true, chainTerm: 3, chainLength: 9 },
    'vote-response': { type: 'vote-response', term: 4, pre: false, granted: true, termMax: 4 },
    'probe-request': { type: 'probe-request', peers: [author.nodeId] },
    'probe-result': { type: 'probe-result', reached: [author.nodeId], unreachable: [] },
    'status-report': { type: 'status-report', term: 3, heartbeat: 77, sentMs: 5000.5 },
    'status-ack': {
      type: 'status-ack',
      term: 3,
      heartbeat: 78,
      reportSentMs: 5000.5,
      swarmMs: 6000,
      decision,
      granted: true,
      settled: false,
    },
  };
}

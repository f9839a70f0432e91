// Structural validators for every entry body of the wire format. node/core/messages.ts defines the types and their
// meanings. The limits here only guard against excessive memory use and malformed data; the core decides whether an
// entry is valid in the log.

import {
  bytesOf,
  dataOf,
  eitherOf,
  fields,
  flagShape,
  integerOf,
  listShape,
  nullOr,
  numberShape,
  oneOf,
  optionalShape,
  recordOf,
  type Shape,
  textOf,
} from '../../base/binary/shape-check.ts';
import { EXIT } from '../../base/errors.ts';
import { CHECKPOINT_BYTES_MAX } from '../../plan/checkpoint.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import { CORE_LIMITS } from '../config.ts';
import {
  type Capabilities,
  type Claim,
  type ClaimCheckpoint,
  type DecisionRef,
  END_REASONS,
  type EntryBodies,
  type EntryKind,
  type Manifest,
  NODE_ROLES,
  PHASES,
  type RosterMember,
  SETUP_STAGES,
  type SignedCommand,
} from '../messages.ts';
import { type Exclusion, HOOK_WORK, TROUBLE_LIMITS, type Trouble } from '../trouble/work.ts';

/**
 * Counters that the core increments. Limited to half of the safe integer range, so that no peer can push one to where
 * increments are lost.
 */
export const countShape = integerOf(0, 2 ** 52);
export const nodeShape = textOf(128);
/** Limit on roster members, a node's claims, and version vector keys. Fits CORE_LIMITS.authorsMax nodes. */
const LIST_MAX = 100_000;

const nameShape = textOf(256);
const messageTextShape = textOf(4096);
export const decisionShape = fields<DecisionRef>({ author: nodeShape, seq: countShape });
const decisionFields = { term: countShape, previous: nullOr(decisionShape) };
const votersShape = listShape(nodeShape, CORE_LIMITS.votersMax);
const addressesShape = listShape(textOf(512), CORE_LIMITS.addressesMax);
const claimShape = fields<Claim>({ shard: countShape, epoch: countShape });
const claimsShape = listShape(claimShape, LIST_MAX);
export const checkpointsShape = listShape(
  fields<ClaimCheckpoint>({
    shard: countShape,
    epoch: countShape,
    atMs: numberShape,
    isFinal: flagShape,
    data: bytesOf(0, CHECKPOINT_BYTES_MAX),
  }),
  LIST_MAX,
);
const capabilitiesShape = fields<Capabilities>({
  types: listShape(nameShape, 256),
  cores: numberShape,
  memoryMb: numberShape,
  capacityMillicores: numberShape,
  labels: recordOf(nameShape, 64),
});

const workShape = eitherOf(
  oneOf('all'),
  listShape(integerOf(HOOK_WORK, TROUBLE_LIMITS.groupsMax - 1), TROUBLE_LIMITS.groupsMax - HOOK_WORK),
);
const troubleShape = fields<Trouble>({
  work: workShape,
  message: textOf(TROUBLE_LIMITS.messageLengthMax),
  isUnresolvedTarget: optionalShape(flagShape),
});
const exclusionShape = fields<Exclusion>({ seq: countShape, work: workShape, hasStartedSetup: flagShape });

const roleShape = oneOf(...NODE_ROLES);
const faultDataShape = dataOf(8);
const reasonShape = oneOf(...END_REASONS);

const manifestShape = fields<Manifest>({
  runId: nameShape,
  scenarioName: nameShape,
  bundleHash: nameShape,
  planHash: nameShape,
  stripes: optionalShape(listShape(countShape, 4096)),
  targets: listShape(nameShape, 1024),
  unresolvedTargets: optionalShape(listShape(countShape, 1024)),
  onNodeLoss: eitherOf(fields({ kind: oneOf('reassign', 'fail') }), fields({ kind: oneOf('tolerate'), percent: numberShape })),
  onCoordinatorLoss: oneOf('terminate', 'reelect'),
  wallMsMax: numberShape,
  costUsdMax: optionalShape(numberShape),
  setupMsMax: numberShape,
  submittedWallMs: numberShape,
  isPlacementFixed: optionalShape(flagShape),
  enrolledHosts: optionalShape(
    fields({ invited: listShape(nameShape, LIST_MAX), absent: listShape(messageTextShape, LIST_MAX), areRequired: flagShape }),
  ),
});

/** The command's type must match the kind of the entry that carries it. */
const signedCommandOf = (order: Shape): Shape => fields<SignedCommand>({ order, signature: bytesOf(64, 64) });
const commandShapes = {
  manifest: fields({ order: oneOf('manifest'), manifest: manifestShape }),
  stop: fields({ order: oneOf('stop'), runId: nameShape, mode: oneOf('drain', 'now'), reason: messageTextShape }),
  scale: fields({
    order: oneOf('scale'),
    runId: nameShape,
    scale: fields<ScaleCommand>({ group: nameShape, factor: numberShape, atMs: numberShape }),
  }),
  fault: fields({ order: oneOf('fault'), runId: nameShape, fault: faultDataShape }),
};

export const commandShape: Shape = eitherOf(...Object.values(commandShapes));

export const bodyShapes: { readonly [K in EntryKind]: Shape } = {
  hello: fields<EntryBodies['hello']>({
    incarnation: countShape,
    voter: flagShape,
    role: roleShape,
    capabilities: capabilitiesShape,
    addresses: addressesShape,
    version: nameShape,
    machine: optionalShape(nameShape),
  }),
  addresses: fields<EntryBodies['addresses']>({ addresses: addressesShape }),
  redundancy: fields<EntryBodies['redundancy']>({ term: countShape, warning: nullOr(messageTextShape) }),
  vote: fields<EntryBodies['vote']>({ term: countShape, candidate: nodeShape }),
  lead: fields<EntryBodies['lead']>({ term: countShape, base: nullOr(decisionShape) }),
  roster: fields<EntryBodies['roster']>({
    ...decisionFields,
    manifest: nullOr(decisionShape),
    add: listShape(
      fields<RosterMember>({
        node: nodeShape,
        voter: flagShape,
        role: roleShape,
        capabilities: capabilitiesShape,
        exclusion: optionalShape(exclusionShape),
      }),
      LIST_MAX,
    ),
    movableFromMs: numberShape,
  }),
  down: fields<EntryBodies['down']>({
    ...decisionFields,
    nodes: listShape(fields({ node: nodeShape, silentMs: numberShape, releaseSeq: optionalShape(countShape) }), LIST_MAX),
  }),
  move: fields<EntryBodies['move']>({
    ...decisionFields,
    moves: listShape(fields({ shard: countShape, epoch: countShape, to: nodeShape, releaseSeq: countShape }), LIST_MAX),
  }),
  committee: fields<EntryBodies['committee']>({
    ...decisionFields,
    voters: votersShape,
    outgoing: votersShape,
  }),
  accept: fields<EntryBodies['accept']>({ term: countShape, length: countShape, decision: decisionShape }),
  returned: fields<EntryBodies['returned']>({ term: countShape }),
  manifest: signedCommandOf(commandShapes.manifest),
  stop: signedCommandOf(commandShapes.stop),
  scale: signedCommandOf(commandShapes.scale),
  fault: signedCommandOf(commandShapes.fault),
  'fault-report': fields<EntryBodies['fault-report']>({ message: faultDataShape }),
  claim: fields<EntryBodies['claim']>({ decision: decisionShape, claims: claimsShape }),
  release: fields<EntryBodies['release']>({ claims: claimsShape, reason: messageTextShape }),
  yield: fields<EntryBodies['yield']>({ claims: claimsShape }),
  progress: fields<EntryBodies['progress']>({ checkpoints: checkpointsShape, unstarted: claimsShape }),
  meeting: fields<EntryBodies['meeting']>({
    // A value of 16 KiB, encrypted and in Base64.
    facts: listShape(fields({ meeting: countShape, values: recordOf(textOf(22 * 1024), 256) }), 10_000),
    torndown: listShape(countShape, LIST_MAX),
    incomplete: optionalShape(listShape(countShape, LIST_MAX)),
  }),
  setup: fields<EntryBodies['setup']>({
    stage: oneOf(...SETUP_STAGES),
    data: textOf(CORE_LIMITS.setupPartLengthMax),
    problem: nullOr(messageTextShape),
  }),
  ready: fields<EntryBodies['ready']>({
    decision: decisionShape,
    problem: nullOr(fields({ reason: reasonShape, message: messageTextShape })),
  }),
  complete: fields<EntryBodies['complete']>({ claims: claimsShape }),
  done: fields<EntryBodies['done']>({ windowLast: countShape, teardownFailures: countShape }),
  phase: fields<EntryBodies['phase']>({
    ...decisionFields,
    phase: oneOf(...PHASES),
    atSwarmMs: numberShape,
    reason: nullOr(reasonShape),
    message: messageTextShape,
    exit: nullOr(oneOf(...Object.keys(EXIT))),
  }),
  trouble: fields<EntryBodies['trouble']>({ isPreflight: flagShape, troubles: listShape(troubleShape, TROUBLE_LIMITS.perEntryMax) }),
  bye: fields<EntryBodies['bye']>({ reason: messageTextShape }),
};

export const isEntryKind = (value: unknown): value is EntryKind => typeof value === 'string' && Object.hasOwn(bodyShapes, value);

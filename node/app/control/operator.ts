// The operator's credentials: creates keys, tickets, manifests and signed commands. The operator key authorizes
// starting, stopping and scaling a swarm's run. It stays in a file that only its owner can read and is never
// transmitted. Commands can be submitted through any node, because the log replicates them.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { encode } from '@ipld/dag-cbor';
import { encodeTicket, type Ticket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { type Identity, loadIdentity, makeIdentity, saveIdentity } from '../../adapters/identity.ts';
import type { Result } from '../../base/errors.ts';
import { signCommand } from '../../core/codec/command-signing.ts';
import type { Manifest, OperatorCommand, SignedCommand } from '../../core/messages.ts';
import { maskedTargetsOf } from '../../plan/allowed-targets.ts';
import { stripeCounts } from '../../plan/plan.ts';
import type { Plan } from '../../plan/plan-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';

const SWARM_KEY_BYTES = 32;
const ID_BYTES = 6;

/** The identity and keys of a swarm, created before any of its nodes starts. */
export interface SwarmSecrets {
  readonly swarmId: string;
  readonly swarmKey: Uint8Array;
  readonly operator: Identity;
}

export function makeSwarm(): SwarmSecrets {
  return {
    swarmId: `s${randomBytes(ID_BYTES).toString('hex')}`,
    swarmKey: new Uint8Array(randomBytes(SWARM_KEY_BYTES)),
    operator: makeIdentity(),
  };
}

export const saveOperatorKey = (folder: string, operator: Identity): Result<null> =>
  saveIdentity(join(folder, RUN_FILES.operatorKey), operator);
export const loadOperatorKey = (folder: string): Result<Identity> => loadIdentity(join(folder, RUN_FILES.operatorKey));

export type TicketInit = Omit<Ticket, 'swarmId' | 'swarmKey' | 'operatorKey' | 'expiresWallMs'> & { readonly validMs: number };

export function makeTicket(swarm: SwarmSecrets, { validMs, ...rest }: TicketInit): Result<string> {
  const { swarmId, swarmKey, operator } = swarm;
  const expiresWallMs = wallNowMs() + validMs;
  const ticket: Ticket = { swarmId, swarmKey, operatorKey: operator.publicKey, ...rest, expiresWallMs };
  return encodeTicket(ticket, (bytes) => operator.sign(bytes));
}

export const makeRunId = (): string => `r${randomBytes(ID_BYTES).toString('hex')}`;

type CopiedFields = Pick<Manifest, 'bundleHash' | 'enrolledHosts' | 'onNodeLoss' | 'onCoordinatorLoss' | 'wallMsMax' | 'costUsdMax'>;

export interface ManifestInit extends CopiedFields {
  /** A launch creates the ID before the manifest, in order to tag its instances. */
  readonly runId?: string;
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly unresolvedTargets?: readonly number[] | undefined;
}

export function makeManifest({ runId, scenario, plan, costUsdMax, unresolvedTargets = [], ...rest }: ManifestInit): Manifest {
  const { bundleHash, onNodeLoss, onCoordinatorLoss, wallMsMax, enrolledHosts } = rest;
  return {
    ...(costUsdMax === undefined ? {} : { costUsdMax }),
    runId: runId ?? makeRunId(),
    scenarioName: scenario.name,
    bundleHash,
    planHash: plan.hash,
    stripes: stripeCounts(plan),
    targets: maskedTargetsOf(scenario),
    ...(unresolvedTargets.length > 0 && { unresolvedTargets }),
    ...(enrolledHosts !== undefined && { enrolledHosts }),
    onNodeLoss,
    onCoordinatorLoss,
    wallMsMax,
    setupMsMax: scenario.setupMsMax,
    submittedWallMs: wallNowMs(),
  };
}

export const signOperatorCommand = (swarmId: string, operator: Identity, command: OperatorCommand): SignedCommand =>
  signCommand(swarmId, command, (bytes) => operator.sign(bytes));

/** Encodes a signed command for a control request. */
export const encodeSignedCommand = (command: SignedCommand): string => Buffer.from(encode(command)).toString('base64');

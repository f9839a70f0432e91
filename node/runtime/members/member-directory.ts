// Lists the members through which an operator can reach the swarm, and where each voter stores the report. The list has
// a fixed maximum size, and locations are requested on demand, so neither costs more in a large swarm.

import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { fields, flagShape, listShape, nullOr, oneOf, textOf } from '../../base/binary/shape-check.ts';
import { hasLeft } from '../../core/leader.ts';
import type { NodeId, Phase } from '../../core/messages.ts';
import type { RuntimeMesh } from '../../core/ports.ts';
import { addressesOf } from '../../core/reachability/addresses.ts';
import { firstManifest, type NodeState } from '../../core/state.ts';
import { coordinatorSilentMs, nodeName } from '../../core/view.ts';
import { requestOverMesh } from '../control.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { within } from '../runtime-clock.ts';

export interface ReportLocation {
  readonly host: string;
  /** An absolute path on that host. */
  readonly folder: string;
  /** The address of the artifact store that the node uploads to. */
  readonly artifacts: string | null;
}

export interface Member {
  readonly node: NodeId;
  readonly name: string;
  readonly addresses: readonly string[];
  readonly isVoter: boolean;
  /** Null unless the member is a voter that has responded. */
  readonly report: ReportLocation | null;
}

/** The response to a `members` request. */
export interface MemberList {
  /** Null until a scenario is submitted. */
  readonly runId: string | null;
  readonly phase: Phase;
  /** Without a roster, neither the setup nor the load has started. */
  readonly hasRoster: boolean;
  /** Whether the responding node is running and in contact with a coordinator. */
  readonly hasCoordinator: boolean;
  /** Voters first. */
  readonly members: readonly Member[];
}

/** A command dials all listed members at once. The list has room for both halves of a joint committee. */
const MEMBERS_MAX = 16;
const ADDRESSES_MAX = 16;
const NAME_LENGTH_MAX = 256;
const PATH_LENGTH_MAX = 4096;
/** A location that arrives later is in the next list. */
const LOCATION_WAIT_MS = 300;

const isReportLocation = fields<ReportLocation>({
  host: textOf(NAME_LENGTH_MAX),
  folder: textOf(PATH_LENGTH_MAX),
  artifacts: nullOr(textOf(PATH_LENGTH_MAX)),
});

export const isMemberList = fields<MemberList>({
  runId: nullOr(textOf(NAME_LENGTH_MAX)),
  phase: oneOf('forming', 'claiming', 'running', 'draining', 'sealed'),
  hasRoster: flagShape,
  hasCoordinator: flagShape,
  members: listShape(
    fields<Member>({
      node: textOf(NAME_LENGTH_MAX),
      name: textOf(NAME_LENGTH_MAX),
      addresses: listShape(textOf(PATH_LENGTH_MAX), ADDRESSES_MAX),
      isVoter: flagShape,
      report: nullOr(isReportLocation),
    }),
    MEMBERS_MAX,
  ),
});

/** Omits scouts, which run on hosts under test. Every member says `bye` to a sealed run, so only an earlier one counts. */
function listedNodes(state: NodeState): NodeId[] {
  const { chain, facts } = state;
  const isPresent = (node: NodeId): boolean => !chain.down.has(node) && (chain.phase === 'sealed' || !hasLeft(state, node));
  // The roster precedes the applicants, so that invented identities cannot displace real members.
  return [...new Set([...chain.voters, ...chain.roster.keys(), ...facts.hellos.keys()])]
    .filter((node) => facts.hellos.get(node)?.body.role !== 'scout' && isPresent(node))
    .slice(0, MEMBERS_MAX);
}

interface DirectoryInit {
  readonly clock: RuntimeClock;
  readonly mesh: Pick<RuntimeMesh, 'request'>;
  readonly runFolder: { readonly path: string };
  readonly artifacts?: { readonly store: { readonly address: string } };
}

export class MemberDirectory {
  readonly #init: DirectoryInit;
  readonly #state: NodeState;
  /** Null while the request is pending. */
  readonly #locations = new Map<NodeId, ReportLocation | null>();
  readonly location: ReportLocation;

  constructor(init: DirectoryInit, state: NodeState) {
    this.#init = init;
    this.#state = state;
    this.location = { host: hostname(), folder: resolve(init.runFolder.path), artifacts: init.artifacts?.store.address ?? null };
    this.#locations.set(state.config.self, this.location);
  }

  async list(): Promise<MemberList> {
    const { clock } = this.#init;
    const state = this.#state;
    const unknownVoters = state.exited ? [] : [...state.chain.voters].filter((node) => !this.#locations.has(node));
    await within(clock, LOCATION_WAIT_MS, Promise.all(unknownVoters.map((node) => this.#requestLocation(node))));
    return {
      runId: (state.chain.manifest ?? firstManifest(state)?.manifest)?.runId ?? null,
      phase: state.chain.phase,
      hasRoster: state.chain.roster.size > 0,
      hasCoordinator: !state.exited && coordinatorSilentMs(state, clock.nowMs()) === 0,
      members: listedNodes(state).map((node) => this.#describe(node)),
    };
  }

  #describe(node: NodeId): Member {
    const isVoter = this.#state.chain.voters.has(node);
    return {
      node,
      name: nodeName(this.#state, node).slice(0, NAME_LENGTH_MAX),
      addresses: addressesOf(this.#state, node).slice(0, ADDRESSES_MAX),
      isVoter,
      report: isVoter ? (this.#locations.get(node) ?? null) : null,
    };
  }

  async #requestLocation(node: NodeId): Promise<void> {
    if (!this.#state.sync.connected.has(node)) return;
    this.#locations.set(node, null);
    const response = await requestOverMesh(this.#init.mesh, node, { ask: 'location' });
    const location = response.ok && response.value.ok ? response.value.value : null;
    if (isReportLocation(location)) this.#locations.set(node, location as ReportLocation);
    else this.#locations.delete(node);
  }
}

// Reaches a swarm through whichever member is alive, as a mesh client that is not a member itself. It dials all known
// members at once, keeps using the first that has a coordinator, and learns the current members from it.

import type { Ticket } from '../../../bootstrap/ticket.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { makeIdentity } from '../../adapters/identity.ts';
import type { Mesh, MeshInit } from '../../adapters/mesh/types.ts';
import { openConnector } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { hostPortOf, isRelayedAddress } from '../../base/multiaddr.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { NodeId } from '../../core/messages.ts';
import { type ControlRequest, type ControlResponse, requestOverMesh } from '../../runtime/control.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { isMemberList, type Member, type MemberList } from '../../runtime/members/member-directory.ts';
import { within } from '../../runtime/runtime-clock.ts';
import { systemClock } from '../system-clock.ts';
import { firstSuccess, hedge } from './hedge.ts';

export type Contact = Pick<Member, 'node' | 'name' | 'addresses'>;

/** By default, a client has a new identity, listens nowhere, and dials the members' own addresses. */
export type ClientRoute = Partial<Pick<MeshInit, 'privateKey' | 'listen' | 'tunnels'>>;

export interface SwarmClientInit {
  readonly clock: RuntimeClock;
  readonly mesh: Pick<Mesh, 'dial' | 'learn' | 'request' | 'stop'>;
  readonly contacts: readonly Contact[];
  readonly onMembers: (list: MemberList) => void;
}

interface Reached {
  readonly contact: Contact;
  readonly list: MemberList;
}

/** Reached only if no member responds and some drop packets. A handshake with a busy node can take seconds. */
const SEARCH_MS_MAX = 12_000;
/** A member without a coordinator may be cut off from the others, so they get this long to respond too. */
const BETTER_MEMBER_MS = 500;
const REFRESH_MS = 2000;

const NO_RESPONSE: Problem = { code: 'QUILT_DIAL_UNREACHABLE', message: 'no response' };
const INVALID_LIST: Problem = { code: 'QUILT_CONTROL_BAD', message: 'it sent no valid list of members' };

export const describeContact = ({ name, addresses }: Contact): string =>
  sanitizeLine(
    `${name} at ${
      addresses
        .filter((address) => !isRelayedAddress(address))
        .map(hostPortOf)
        .join(', ') || 'a relay'
    }`,
  );

const failedAt = (member: string, problems: readonly Problem[]): Result<never> =>
  fail(...problems.map(({ code, message }) => ({ code, message: `tried ${member}: ${message}` })));

export const attemptLines = (attempts: readonly Problem[]): string[] => attempts.map(({ message }) => `  ${message}`);

export function contactsOf({ seeds }: Pick<Ticket, 'seeds'>): Contact[] {
  const byNode = Map.groupBy(seeds, (address) => address.slice(address.lastIndexOf('/') + 1));
  return [...byNode].map(([node, addresses]) => ({ node, name: `node ${node.slice(-6)}`, addresses }));
}

/** A node in both lists has the first list's name and the addresses of both. */
function mergeContacts(first: readonly Contact[], second: readonly Contact[]): Contact[] {
  return [...Map.groupBy([...first, ...second], ({ node }) => node)].map(([node, copies]) => ({
    node,
    name: copies[0]?.name ?? node,
    addresses: [...new Set(copies.flatMap(({ addresses }) => addresses))],
  }));
}

export class SwarmClient {
  readonly #init: SwarmClientInit;
  #members: readonly Member[] = [];
  #current: Contact | null = null;
  #search: Promise<Result<Reached>> | null = null;
  #cancelRefresh: () => void = () => {};
  #isClosed = false;

  constructor(init: SwarmClientInit) {
    this.#init = init;
  }

  /** Two members may receive the request, which is safe because operator commands are idempotent. Fails with one problem per member. */
  async request(request: ControlRequest): Promise<Result<ControlResponse>> {
    const { clock, mesh } = this.#init;
    const current = this.#current;
    if (current === null) return this.#requestFromAny(request, null);
    const first = requestOverMesh(mesh, current.node, request);
    return hedge(clock, first, () => this.#requestFromAny(request, { node: current.node, response: first }));
  }

  /** Describes the member in use. */
  describe(): string | null {
    return this.#current && describeContact(this.#current);
  }

  voters(): readonly Member[] {
    return this.#members.filter(({ isVoter }) => isVoter);
  }

  /** Returns the mesh once it is connected to this member. */
  async connectTo(member: Contact): Promise<Result<Pick<Mesh, 'request'>>> {
    const { mesh, contacts } = this.#init;
    const [contact = member] = mergeContacts([member], contacts);
    const dialed = await mesh.dial(contact.node, contact.addresses);
    return dialed.ok ? ok(mesh) : dialed;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelRefresh();
    return this.#init.mesh.stop();
  }

  async #requestFromAny(
    request: ControlRequest,
    pending: { readonly node: NodeId; readonly response: Promise<Result<ControlResponse>> } | null,
  ): Promise<Result<ControlResponse>> {
    const found = await this.#findMember();
    if (!found.ok) return found;
    const { node } = found.value.contact;
    // The member is alive and merely slow, and a second request would slow it further.
    const isAnswered = pending?.node === node && (await pending.response).ok;
    return isAnswered ? pending.response : requestOverMesh(this.#init.mesh, node, request);
  }

  /** Concurrent requests share one search. */
  #findMember(): Promise<Result<Reached>> {
    this.#search ??= this.#askAll().then((found) => {
      this.#search = null;
      this.#current = found.ok ? found.value.contact : null;
      if (found.ok) this.#learn(found.value.list);
      return found;
    });
    return this.#search;
  }

  async #askAll(): Promise<Result<Reached>> {
    const { clock } = this.#init;
    const contacts = mergeContacts(this.#members, this.#init.contacts);
    const attempts = contacts.map(async (contact): Promise<Result<Reached>> => {
      const reached = await within(clock, SEARCH_MS_MAX, this.#ask(contact));
      return reached ?? failedAt(describeContact(contact), [NO_RESPONSE]);
    });
    const first = await firstSuccess(attempts);
    if (!first.ok) return fail(...(await Promise.all(attempts)).flatMap((attempt) => (attempt.ok ? [] : attempt.problems)));
    const withCoordinator = attempts.map(async (attempt): Promise<Result<Reached>> => {
      const reached = await attempt;
      return reached.ok && reached.value.list.hasCoordinator ? reached : fail();
    });
    const better = await within(clock, BETTER_MEMBER_MS, firstSuccess(withCoordinator));
    return better?.ok === true ? better : first;
  }

  async #ask(contact: Contact): Promise<Result<Reached>> {
    const mesh = await this.connectTo(contact);
    // The problem of a dial already names its addresses.
    if (!mesh.ok) return failedAt(sanitizeLine(contact.name), mesh.problems);
    const response = await requestOverMesh(mesh.value, contact.node, { ask: 'members' });
    if (!response.ok) return failedAt(describeContact(contact), response.problems);
    const list = response.value.ok ? response.value.value : null;
    return isMemberList(list) ? ok({ contact, list: list as MemberList }) : failedAt(describeContact(contact), [INVALID_LIST]);
  }

  #learn(list: MemberList): void {
    if (this.#isClosed) return;
    // A node that has just joined knows no other member yet.
    if (list.members.length > 1 || list.phase !== 'forming') {
      this.#members = list.members;
      this.#init.onMembers(list);
      // Voters relay to the members that this machine cannot dial.
      for (const { node, addresses } of this.voters()) this.#init.mesh.learn(node, addresses, true);
    }
    this.#cancelRefresh();
    this.#cancelRefresh = this.#init.clock.after(REFRESH_MS, () => void this.#refresh());
  }

  async #refresh(): Promise<void> {
    const reached = this.#current && (await within(this.#init.clock, REFRESH_MS, this.#ask(this.#current)));
    if (reached?.ok === true && reached.value.list.hasCoordinator) this.#learn(reached.value.list);
    else if (!this.#isClosed) await this.#findMember();
  }
}

/** Starts a client that knows `members` and the ticket's seeds. It dials with its first request. */
export async function openSwarmClient(
  ticket: Ticket,
  members: readonly Contact[] = [],
  onMembers: SwarmClientInit['onMembers'] = () => {},
  route: ClientRoute = {},
): Promise<Result<SwarmClient>> {
  // Most commands that import this file never dial a swarm, and libp2p is slow to load.
  const { createMesh } = await import('../../adapters/mesh.ts');
  const ignore = (): void => {};
  const request = (): Promise<never> => Promise.reject(new Error('a client does not serve requests'));
  const mesh = await createMesh({
    privateKey: makeIdentity().seed,
    swarmKey: ticket.swarmKey,
    swarmId: ticket.swarmId,
    listen: [],
    seeds: [],
    ...route,
    connector: await openConnector(environmentVariable, err),
    handlers: { gossip: ignore, message: ignore, peerUp: ignore, peerDown: ignore, request },
  });
  if (!mesh.ok) return mesh;
  return ok(new SwarmClient({ clock: systemClock, mesh: mesh.value, contacts: mergeContacts(members, contactsOf(ticket)), onMembers }));
}

// The gatekeeper's state: registrations with their aliases, admitted calls and their bandwidth, in wire units. A call
// between two terminals counts once and holds the larger of their two allocations. ras-handlers.ts decides what is
// admitted.

import { addressText } from '../../../base/host-port.ts';
import type { H323Address, H323Alias } from '../../../protocols/h323/types.ts';
import type { NetAddress } from '../../../protocols/media/udp/udp.ts';

export interface ZoneMember {
  readonly id: string;
  /** The source address of its RRQ. */
  readonly rasAddress: NetAddress;
  readonly signalAddress: H323Address;
  readonly aliases: readonly H323Alias[];
  readonly calls: Set<ZoneCall>;
  expiresMs: number;
}

export interface ZoneCall {
  readonly id: string;
  readonly destination: H323Address;
  readonly allocations: Map<ZoneMember, number>;
  /** The call expires without status reports, so that a lost DRQ does not hold bandwidth forever. */
  expiresMs: number;
}

const unitsOf = (call: ZoneCall | undefined): number => Math.max(0, ...(call?.allocations.values() ?? []));

export class GatekeeperZone {
  readonly #members = new Map<string, ZoneMember>();
  /** Keyed by text only, because a number may be registered as digits and dialed as a name. */
  readonly #byAlias = new Map<string, ZoneMember>();
  readonly #byAddress = new Map<string, ZoneMember>();
  readonly #calls = new Map<string, ZoneCall>();
  readonly #unitsMax: number;
  #units = 0;
  #idCount = 0;

  constructor(unitsMax: number) {
    this.#unitsMax = unitsMax;
  }

  counts(): { readonly registrations: number; readonly calls: number; readonly units: number } {
    return { registrations: this.#members.size, calls: this.#calls.size, units: this.#units };
  }

  /** Returns a registration only if the request comes from its address, which prevents impersonation. */
  member(id: string | undefined, from: NetAddress): ZoneMember | undefined {
    const member = this.#members.get(id ?? '');
    return member?.rasAddress === from ? member : undefined;
  }

  memberNamed({ text }: H323Alias): ZoneMember | undefined {
    return this.#byAlias.get(text);
  }

  memberAt(signalAddress: H323Address | null): ZoneMember | undefined {
    return signalAddress === null ? undefined : this.#byAddress.get(addressText(signalAddress));
  }

  call(id: string): ZoneCall | undefined {
    return this.#calls.get(id);
  }

  nextId(): string {
    return `terminal-${++this.#idCount}`;
  }

  add(member: ZoneMember): void {
    this.#members.set(member.id, member);
    this.#byAddress.set(addressText(member.signalAddress), member);
    for (const { text } of member.aliases) this.#byAlias.set(text, member);
  }

  remove(member: ZoneMember): void {
    for (const call of member.calls) this.release(call, member);
    this.#members.delete(member.id);
    this.#byAddress.delete(addressText(member.signalAddress));
    for (const { text } of member.aliases) this.#byAlias.delete(text);
  }

  /** Returns the maximum bandwidth that this call, or a new one, may hold. */
  unitsFor(call: ZoneCall | undefined): number {
    return this.#unitsMax - this.#units + unitsOf(call);
  }

  hold(call: ZoneCall, member: ZoneMember, units: number): void {
    this.#units -= unitsOf(call);
    call.allocations.set(member, units);
    this.#units += unitsOf(call);
    member.calls.add(call);
    this.#calls.set(call.id, call);
  }

  release(call: ZoneCall, member: ZoneMember): void {
    this.#units -= unitsOf(call);
    call.allocations.delete(member);
    this.#units += unitsOf(call);
    member.calls.delete(call);
    if (call.allocations.size === 0) this.#calls.delete(call.id);
  }

  /** Removes expired calls and registrations, and returns those registrations. */
  expire(nowMs: number): ZoneMember[] {
    for (const call of this.#calls.values()) {
      if (call.expiresMs <= nowMs) for (const member of call.allocations.keys()) this.release(call, member);
    }
    const expired = [...this.#members.values()].filter(({ expiresMs }) => expiresMs <= nowMs);
    for (const member of expired) this.remove(member);
    return expired;
  }
}

// One participant's SIP user agent. It places calls, accepts incoming ones within the call limit, registers, and sends
// out-of-dialog requests. Closing it drops all of these at once.

import { assert } from '../../base/assert.ts';
import type { RegistrationBinding } from '../calls/types.ts';
import { BaseSipCall } from './call.ts';
import { headerOf, type SipHeader, type SipRequest } from './codec/message.ts';
import type { SipCore, StackAgent } from './core.ts';
import { AgentIdentity } from './identity.ts';
import { SipAnsweringCall } from './incoming-call.ts';
import { sendOutOfDialogRequest } from './out-of-dialog-request.ts';
import { SipDialingCall } from './outgoing-call.ts';
import type { SipPort } from './path.ts';
import { parseReplaces } from './refer.ts';
import { AgentRegistration } from './registration.ts';
import { INTERVAL_S_MIN, negotiateSessionTimer } from './session-timer.ts';
import type { ServerTransaction } from './transaction/server-transactions.ts';
import type { InviteInit, SipAgentInit, SipOutgoingCall, SipRegisterInit, SipRequestInit } from './types.ts';

export class SipAgent implements StackAgent {
  readonly capabilityHeaders: readonly SipHeader[];
  readonly #core: SipCore;
  readonly #identity: AgentIdentity;
  readonly #registrations = new Set<AgentRegistration>();
  #isClosed = false;

  constructor(core: SipCore, port: SipPort, init: SipAgentInit) {
    this.#core = core;
    this.#identity = new AgentIdentity(core, port, init);
    this.capabilityHeaders = this.#identity.capabilityHeaders;
  }

  register(init: SipRegisterInit): RegistrationBinding {
    assert(!this.#isClosed, 'register on a closed agent');
    const registration = new AgentRegistration(this.#identity, init);
    this.#registrations.add(registration);
    return registration;
  }

  invite(init: InviteInit): SipOutgoingCall {
    assert(!this.#isClosed, 'invite on a closed agent');
    this.#identity.beginCallHistory();
    const call = new SipDialingCall(this.#identity, init);
    const hasCapacity = this.#hasCapacity();
    if (hasCapacity) this.#add(call);
    call.start(hasCapacity);
    return call;
  }

  request(init: SipRequestInit): void {
    assert(!this.#isClosed, 'request on a closed agent');
    sendOutOfDialogRequest(this.#identity, init);
  }

  onInvite(request: SipRequest, transaction: ServerTransaction, atMs: number): void {
    const core = this.#core;
    const { init, history } = this.#identity;
    this.#identity.beginCallHistory();
    transaction.recordIn(history?.call, atMs);
    const reject = (status: number, headers?: readonly SipHeader[], reason?: string): void =>
      core.servers.respond(transaction, { status, reason, headers, toTag: core.ids.tag() });
    const mergeKey = `${request.callId} ${request.fromTag} ${request.cseq}`;
    if (core.mergeKeys.has(mergeKey)) return reject(482);
    const replaced = this.#replacedBy(request);
    if (typeof replaced === 'number') return reject(replaced);
    if (replaced === null && init.onInvite === undefined) return reject(480);
    if (headerOf(request, 'contact') === undefined) return reject(400, undefined, 'Missing Contact');
    if (!this.#hasCapacity()) return reject(503);
    const timer = negotiateSessionTimer(request, this.#identity.sessionS);
    if (timer.kind === 'too-small') return reject(422, [{ name: 'min-se', value: String(INTERVAL_S_MIN) }]);
    const call = new SipAnsweringCall(this.#identity, request, transaction, timer, mergeKey, atMs);
    this.#add(call);
    if (replaced === null) init.onInvite?.(call);
    else replaced.replaceWith(call);
  }

  /** Returns the call that the INVITE replaces, null if it has no Replaces, or the status with which to reject it (RFC 3891, 3). */
  #replacedBy(invite: SipRequest): BaseSipCall | number | null {
    const value = headerOf(invite, 'replaces');
    if (value === undefined) return null;
    const id = parseReplaces(value);
    if (id === null) return 400;
    const call = this.#core.calls.get(id.localTag);
    const isOwn = call instanceof BaseSipCall && this.#identity.calls[call.agentIndex] === call;
    if (!isOwn || call.callId !== id.callId || !call.hasDialogWith(id.remoteTag)) return 481;
    // Only its caller may replace an early dialog, which is how a ringing call is picked up.
    if (call.state() === 'early') return call.direction === 'out' ? call : 481;
    if (call.state() !== 'established') return 603;
    return id.isEarlyOnly ? 486 : call;
  }

  #hasCapacity(): boolean {
    const { calls, limits, count } = this.#core;
    if (calls.size < limits.calls) return true;
    count('overload', 1);
    return false;
  }

  #add(call: BaseSipCall): void {
    this.#core.calls.set(call.localTag, call);
    this.#identity.addCall(call);
  }

  /** Simulates a brief network outage: calls and dedicated connections end without notifying the peer, and the agent registers again. */
  cut(): void {
    const { init, port, calls } = this.#identity;
    for (const call of [...calls]) call.cut();
    if (init.localSocket === 'own') port.cut();
    for (const registration of this.#registrations) if (registration.state() === 'registered') registration.refresh();
  }

  /** Silently drops all calls and registrations, and closes a dedicated socket. For a graceful close, hang up and unregister first. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { init, port, calls } = this.#identity;
    for (const call of [...calls]) call.drop();
    for (const registration of this.#registrations) registration.drop();
    this.#registrations.clear();
    this.#identity.close();
    const { agents, agentsByPort, paths } = this.#core;
    if (agents.get(init.contactUser) === this) agents.delete(init.contactUser);
    if (init.localSocket !== 'own') return;
    agentsByPort.delete(port);
    paths.delete(port);
    void port.close();
  }
}

// Handles a new INVITE (RFC 3261, 13.3.1): resolves the callee, and checks whether the call can be accepted. A call to a
// registered user is redirected with 302 rather than forwarded. Faults and credentials are handled earlier (admission.ts).

import { responseContacts } from '../../protocols/sip/codec/headers.ts';
import type { SipHeader } from '../../protocols/sip/codec/message.ts';
import type { TargetMeeting } from '../meetings.ts';
import { RETRY_SOON, type SipBridge, warningHeader } from './bridge.ts';
import { SipCall } from './call.ts';
import { sessionOf } from './call-media.ts';
import { type BridgeMediaLine, bridgeMediaLines } from './offer-answer.ts';
import { userOf } from './register.ts';
import { MIN_SE_HEADER, type SessionTimer, sessionTimerOf } from './session-timer.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** An INVITE that has been accepted and may ring. */
export interface AcceptedInvite {
  readonly meeting: TargetMeeting;
  readonly remoteTarget: string;
  readonly lines: readonly BridgeMediaLine[];
  /** The INVITE has no offer, so the 200 makes one and the ACK carries the answer. */
  readonly isOffer: boolean;
  readonly timer: SessionTimer | null;
}

export function receiveInvite(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const { service, registrar, calls } = bridge;
  const { request, from } = transaction;
  const reject = (status: number, ...headers: SipHeader[]): void => bridge.reply(transaction, status, headers);
  const remoteTarget = responseContacts(request)[0]?.uri;
  if (remoteTarget === undefined) return reject(400);
  const user = userOf(request.uri) ?? '';
  const meeting = service.meetings.dial(user);
  if (meeting === undefined) {
    const contacts = registrar.contactHeaders(user);
    return reject(contacts.length > 0 ? 302 : 404, ...contacts);
  }
  const timer = sessionTimerOf(request);
  if (timer === 422) return reject(422, MIN_SE_HEADER);
  const offer = sessionOf(bridge, request);
  if (offer === 400) return reject(400);
  const lines = from.transport === 'WS' ? [] : bridgeMediaLines(offer, []);
  if (lines === null) return reject(488, warningHeader(305, 'no media line that this bridge speaks'));
  if (calls.size >= service.options.sipCallsMax) return reject(503, RETRY_SOON);
  if (meeting.participants.size >= service.options.participantsMax) return reject(486);
  new SipCall(bridge, transaction, { meeting, remoteTarget, lines, isOffer: offer === null, timer }).ring();
}

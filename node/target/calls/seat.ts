// Admits a SIP or H.323 caller to a meeting, immediately or after a passcode that ends with # (sipPin). The call ends
// on a wrong or missing passcode, a full meeting, the end of the meeting, or the removal of the participant. The
// protocols handle digit transport and hang-up.

import type { CallStats } from '../counters.ts';
import type { TargetMeeting } from '../meetings.ts';
import { dismissParticipant, type TargetService } from '../service.ts';

export type HangUpReason = 'meeting' | 'participant' | 'dropped' | 'wrong-pin' | 'no-pin' | 'full';

export interface Caller {
  /** The statistics of the caller's protocol. */
  readonly stats: CallStats;
  /** Connects the caller to the meeting's media, once the call is answered and the caller is admitted. */
  join(): void;
  hangUp(why: HangUpReason): void;
}

const PIN_DIGITS_MAX = 32;
const NAME_CHARACTERS_MAX = 200;

/** Decides whether a new request is served, ignored or rejected, and counts injected faults. `draw` is in [0, 1). */
export function callDisposition(
  { settings, isStoreDown }: TargetService,
  { injected }: CallStats,
  draw: number,
): 'serve' | 'silent' | 'reject' {
  if (draw >= settings.sipSilentRate + settings.sipRejectRate) return isStoreDown ? 'reject' : 'serve';
  const disposition = draw < settings.sipSilentRate ? 'silent' : 'reject';
  injected[disposition] += 1;
  return disposition;
}

/** A caller's membership in a meeting, from ringing until `leave`. */
export class Seat {
  readonly #service: TargetService;
  readonly #meeting: TargetMeeting;
  readonly #name: string;
  readonly #caller: Caller;
  #participantId: string | null = null;
  /** The digits entered so far, or null if no PIN is being collected. */
  #pin: string | null = null;
  #cancelPin: (() => void) | undefined;
  #cancelDrop: (() => void) | undefined;

  constructor(service: TargetService, meeting: TargetMeeting, name: string, caller: Caller) {
    this.#service = service;
    this.#meeting = meeting;
    this.#name = name.slice(0, NAME_CHARACTERS_MAX);
    this.#caller = caller;
    const { byMeeting } = service.callers;
    byMeeting.set(meeting, (byMeeting.get(meeting) ?? new Set<Caller>()).add(caller));
  }

  get participantId(): string | null {
    return this.#participantId;
  }

  /** Called before ringing. Admits the caller if no PIN is required, and returns false if the meeting is full. */
  maybeReserve(): boolean {
    return this.#service.settings.sipPin === 'required' || this.#admit(this.#meeting.passcode) === null;
  }

  answered(): void {
    const { clock, settings } = this.#service;
    const caller = this.#caller;
    caller.stats.calls.answered += 1;
    if (this.#participantId === null) this.#collectPin();
    else caller.join();
    if (settings.sipDropAfterMs === null) return;
    this.#cancelDrop = clock.after(settings.sipDropAfterMs, () => {
      caller.stats.injected.drop += 1;
      caller.hangUp('dropped');
    });
  }

  receiveDigit(digit: string): void {
    const pin = this.#pin;
    if (pin === null) return;
    if (digit !== '#') {
      if (pin.length < PIN_DIGITS_MAX) this.#pin = pin + digit;
      return;
    }
    this.#pin = null;
    this.#cancelPin?.();
    const why = this.#admit(pin);
    if (why === null) this.#caller.join();
    else this.#caller.hangUp(why);
  }

  leave(): void {
    const { byMeeting, byParticipant } = this.#service.callers;
    const participantId = this.#participantId;
    this.#participantId = null;
    this.#pin = null;
    this.#cancelPin?.();
    this.#cancelDrop?.();
    byMeeting.get(this.#meeting)?.delete(this.#caller);
    if (participantId === null) return;
    byParticipant.delete(participantId);
    // The meeting and its participants may already be gone.
    dismissParticipant(this.#service, this.#meeting.id, participantId);
  }

  #collectPin(): void {
    const { clock, settings } = this.#service;
    this.#pin = '';
    this.#cancelPin = clock.after(settings.sipPinMs, () => {
      this.#pin = null;
      this.#caller.hangUp('no-pin');
    });
  }

  /** Admits the caller, or returns the reason for the rejection. */
  #admit(passcode: string): HangUpReason | null {
    const added = this.#service.meetings.addParticipant(this.#meeting.id, this.#name, passcode);
    if (added === 'wrong_passcode') return 'wrong-pin';
    if (typeof added === 'string') return added === 'too_many_participants' ? 'full' : 'meeting';
    this.#participantId = added.id;
    this.#service.callers.byParticipant.set(added.id, this.#caller);
    return null;
  }
}

// One H.323 call at the bridge, from ringing to its end: its seat in a meeting, its streams, and its handling of stack
// events. A Setup does not announce which media will follow, so every call gets ports for all three kinds.

import type { H323CallEvent, H323IncomingCall, H323RejectReason } from '../../protocols/h323/types.ts';
import type { MediaHub } from '../calls/media.ts';
import type { StreamOwner, TargetMediaStream } from '../calls/media-stream.ts';
import { type Caller, type HangUpReason, Seat } from '../calls/seat.ts';
import { countEnd, countStart, type H323Stats, incrementCount } from '../counters.ts';
import type { TargetMeeting } from '../meetings.ts';
import type { TargetService } from '../service.ts';
import { BRIDGE_MEDIA_KINDS, localMediaOf, streamPlanOf } from './channels.ts';
import type { Floors } from './floors.ts';

export interface H323Bridge {
  readonly service: TargetService;
  readonly media: MediaHub;
  readonly floors: Floors;
  readonly calls: Set<H323BridgeCall>;
  /** Number of Setups so far, which is the index of the next fault draw. */
  arrivals: number;
  /** When true, new calls are rejected. */
  isStopping: boolean;
}

export class H323BridgeCall implements Caller, StreamOwner {
  readonly stats: H323Stats;
  readonly meetingId: string;
  readonly #bridge: H323Bridge;
  readonly #incoming: H323IncomingCall;
  readonly #meeting: TargetMeeting;
  readonly #seat: Seat;
  readonly #streams: TargetMediaStream[] = [];
  #state: 'ringing' | 'answered' | 'joined' | 'ended' = 'ringing';
  /** Whether H.245 has finished opening channels. */
  #isOpened = false;
  #role: 'outside' | 'viewer' | 'presenter' = 'outside';
  #cancelAnswer: (() => void) | undefined;

  constructor(bridge: H323Bridge, incoming: H323IncomingCall, meeting: TargetMeeting) {
    this.stats = bridge.service.counters.h323;
    this.meetingId = meeting.id;
    this.#bridge = bridge;
    this.#incoming = incoming;
    this.#meeting = meeting;
    this.#seat = new Seat(bridge.service, meeting, incoming.from[0]?.text ?? incoming.id, this);
  }

  /** Allocates ports, rings, and answers after the configured delay. */
  async ring(): Promise<void> {
    const { service, media, calls } = this.#bridge;
    calls.add(this);
    countStart(this.stats.calls);
    this.#incoming.listen((event) => this.#receive(event));
    if (!this.#seat.maybeReserve()) return this.#reject('busy');
    const opened = await Promise.allSettled(BRIDGE_MEDIA_KINDS.map((kind) => media.open(streamPlanOf(kind, [], null), this)));
    for (const each of opened) if (each.status === 'fulfilled' && each.value !== null) this.#streams.push(each.value);
    if (this.#state === 'ended') return this.#closeStreams();
    if (this.#streams.length < BRIDGE_MEDIA_KINDS.length) return this.#reject('overload');
    this.#incoming.accept(localMediaOf(this.#streams, this.#incoming.localHost));
    this.#incoming.ring();
    this.#cancelAnswer = service.clock.after(service.settings.sipAnswerDelayMs, () => {
      this.#state = 'answered';
      this.#incoming.answer();
      this.#seat.answered();
    });
  }

  join(): void {
    this.#state = 'joined';
    this.#syncWithMeeting();
  }

  hangUp(why: HangUpReason | 'stopped' | 'no-port'): void {
    if (this.#state === 'ended') return;
    if (this.#state === 'ringing') return this.#reject(why === 'no-port' ? 'overload' : 'unavailable');
    incrementCount(this.stats.calls.ended, why);
    this.#incoming.hangUp();
    this.#finish();
  }

  onDigit(digit: string): void {
    this.#seat.receiveDigit(digit);
  }

  #receive(event: H323CallEvent): void {
    if (this.#state === 'ended') return;
    switch (event.kind) {
      case 'channels':
        return this.#onChannelsChanged();
      case 'opened':
        this.#isOpened = true;
        return this.#syncWithMeeting();
      case 'input':
        this.stats.digits.input += event.digits.length;
        for (const digit of event.digits) this.onDigit(digit);
        return;
      case 'failed':
        this.stats.calls.cancelled += 1;
        return this.#finish();
      case 'ended':
        incrementCount(this.stats.calls.ended, event.by === 'remote' ? 'caller' : event.by);
        return this.#finish();
    }
  }

  #onChannelsChanged(): void {
    const channels = this.#incoming.channels();
    for (const stream of this.#streams) {
      const plan = streamPlanOf(stream.plan.kind, channels, stream.plan.remote);
      if (plan.remote !== null && !this.#bridge.media.change(stream, plan)) return this.hangUp('no-port');
    }
    this.#syncWithMeeting();
  }

  /** Updates the meeting's media and floor from the participant's channels. */
  #syncWithMeeting(): void {
    if (this.#state !== 'joined') return;
    const { media, floors } = this.#bridge;
    for (const stream of this.#streams) if (stream.remote !== null && !stream.isJoined) media.join(stream);
    if (!this.#isOpened) return;
    const previousRole = this.#role;
    this.#role = this.#streams.some(({ plan }) => plan.kind === 'content' && plan.receives) ? 'presenter' : 'viewer';
    if (this.#role === previousRole) return;
    if (previousRole === 'outside') floors.enter(this.#meeting, this.#incoming);
    if (this.#role === 'viewer') return floors.release(this.#meeting, this.#incoming);
    this.stats.presentations += 1;
    floors.take(this.#meeting, this.#incoming);
  }

  #reject(why: H323RejectReason): void {
    incrementCount(this.stats.calls.rejected, why);
    this.#incoming.reject(why);
    this.#finish();
  }

  #finish(): void {
    this.#state = 'ended';
    this.#cancelAnswer?.();
    this.#closeStreams();
    this.#bridge.floors.leave(this.#meeting, this.#incoming);
    this.#bridge.calls.delete(this);
    countEnd(this.stats.calls);
    this.#seat.leave();
  }

  #closeStreams(): void {
    for (const stream of this.#streams.splice(0)) this.#bridge.media.close(stream);
  }
}

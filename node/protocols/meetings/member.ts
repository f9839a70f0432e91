// One call as a member of its meeting. It sends its speaker marks, reports what it has sent, and passes the audio that it
// receives to its listener. Its camera and its viewer do the same for video.

import type { EndpointContext } from '../../api/endpoint.ts';
import { Camera } from '../media/camera.ts';
import type { QualityInput } from '../media/emodel.ts';
import type { AudioListener } from '../media/marks/audio-tap.ts';
import { DecodeBatch } from '../media/marks/decode-batch.ts';
import { type HeardMark, isMarkCodec, MARK_MS, MEETING_CODES, SLOT_CODES, SYLLABLE_CODES } from '../media/marks/format.ts';
import type { SoundLevel } from '../media/marks/level.ts';
import type { Voice } from '../media/marks/voice.ts';
import { ACTIVITY, type ActivityReport, type SentMark } from './activity.ts';
import { type ListeningSlot, MeetingListener } from './listener.ts';
import { RoomWatch } from './room-watch.ts';
import {
  hasTurn,
  isDoubtedMarkDue,
  isIdleSlot,
  isMarkDue,
  isMarkSpoken,
  MARK_OFFSET_MS,
  type MarkHistory,
  type MeetingSlot,
  mayPlayRecording,
  mustYield,
  SLOT_MS,
} from './schedule.ts';
import { SILENT_MS } from './silence-watch.ts';
import { isImpaired, type MeetingCall, type Membership } from './types.ts';
import { MeetingViewer } from './viewer.ts';

/** A packet that leaves later than this causes a dropout in a healthy mixer. */
const PACKET_LATE_MS_MAX = 30;
/** A noise gate may remove a shorter sound. */
const SOUND_MS_MIN = 200;
/** The clocks of two nodes can differ, so a mark may seem to arrive this long before its slot. */
const EARLY_MS_MAX = 500;
/** Later digits are commands within the meeting, and no longer answers to a menu. */
const MENU_MS_MAX = 30_000;
/** Without marks, a greeting cannot be told from the meeting. Sound that a new member receives may be one for this long. */
const GREETING_MS_MAX = 15_000;
/** A greeting has ended after this much silence. */
const GREETING_PAUSE_MS_MAX = 750;
/** If reports take more slots than this, a speaker learns of a missed mark only after it has sent the next. */
const PROMPT_LAG_SLOTS = 2;

/** The context of an endpoint in a swarm. */
export interface MeetingHost {
  attendMeeting(call: MeetingCall): MeetingMember | null;
}

/** Returns null if the endpoint has no meeting. The caller must close the member. */
export const attendMeeting = (context: EndpointContext & Partial<MeetingHost>, call: MeetingCall): MeetingMember | null =>
  context.attendMeeting?.(call) ?? null;

export interface SlotStart {
  readonly slot: number;
  /** The latest slot whose reports have arrived. */
  readonly knownSlot: number;
  /** It is too late to send a mark in this slot. */
  readonly isLate: boolean;
  /** The generator may have lost received audio. */
  readonly isDisturbed: boolean;
  /** The worker has stalled, which looks like a gap where packets have no kernel timestamps. */
  readonly hasStalled: boolean;
}

function append(list: number[] | undefined, items: readonly number[]): number[] {
  list?.push(...items);
  return list ?? [...items];
}

/** All members share it, as they share the Opus library. */
const decodeBatch = new DecodeBatch();

export class MeetingMember implements AudioListener {
  readonly decodeBatch: DecodeBatch = decodeBatch;
  readonly voice: Voice;
  /** Both are undefined unless the call's video is verified. */
  readonly camera: Camera | undefined;
  readonly viewer: MeetingViewer | undefined;
  readonly #membership: Membership;
  readonly #listener: MeetingListener;
  /** Null unless the meeting is verified. */
  readonly #room: RoomWatch | null;
  readonly #onClose: (unreportedMark: SentMark | null) => void;
  #state: 'dialing' | 'entered' | 'closed' = 'dialing';
  #enteredMs = 0;
  #joiningUntilMs = 0;
  #knownSlot = 0;
  #obstacle: ListeningSlot['obstacle'] = null;
  /** The mark of the current slot. */
  #mark: SentMark | null = null;
  /** By slot code, the last slot in which it sent a mark. */
  readonly #markedSlots: number[] = [];
  #sentMarks: MarkHistory = { count: 0, wasSpoken: false, isAsked: false };
  #isYielding = false;
  /** It has been pausing since the start of the slot. */
  #isSilent = false;

  constructor(membership: Membership, voice: Voice, onClose: (unreportedMark: SentMark | null) => void) {
    this.voice = voice;
    this.#membership = membership;
    this.#room = membership.verify && new RoomWatch(membership);
    this.#listener = new MeetingListener(membership);
    this.#onClose = onClose;
    const { id, video, session, nowMs } = membership;
    this.#listener.onDelay = (speaker, delayMs) => {
      this.#room?.addSource(speaker);
      this.viewer?.account.noteAudioDelay(speaker, delayMs);
    };
    if (video === undefined) return;
    const { stampIntervalMs, addsFiller } = video;
    this.camera = new Camera({ sender: id, stampIntervalMs, addsFiller, runStartMs: session.runStartMs, nowMs });
    this.viewer = new MeetingViewer(membership, video);
    this.viewer.account.onSeen = this.#room?.addSource;
  }

  /** The call has done what it takes to get into the meeting. Call it again after each further step through a menu. */
  enter(): void {
    const { nowMs, verify } = this.#membership;
    if (this.#state === 'dialing') {
      this.#state = 'entered';
      this.#enteredMs = nowMs();
      this.#listener.restart();
    }
    const mayBeInMenu = !this.#listener.hasHeard && nowMs() - this.#enteredMs < MENU_MS_MAX;
    if (mayBeInMenu) this.#joiningUntilMs = nowMs() + (verify?.joinWithin ?? GREETING_MS_MAX);
  }

  /** The call was held or replaced, so audio may have been lost on purpose. */
  interrupt(): void {
    this.#listener.restart();
  }

  close(): void {
    if (this.#state === 'closed') return;
    decodeBatch.flush();
    if (this.#state === 'entered') this.#listener.close();
    this.viewer?.close();
    this.#room?.close();
    this.#state = 'closed';
    this.#onClose(this.#mark);
  }

  hasTurn(turn: number): boolean {
    return hasTurn(this.#membership.id, turn, this.#membership.slotAt(this.#knownSlot));
  }

  /** Returns how many other members still sent video after the clock time `atMs`, or null until their reports have arrived. */
  countVideoSendersAfter(atMs: number): number | null {
    const { id, session, slotAt } = this.#membership;
    if (session.runStartMs + this.#knownSlot * SLOT_MS < atMs) return null;
    return slotAt(this.#knownSlot).videoSenders.filter((sender) => sender !== id).length;
  }

  /** Adds the slot that has ended to the report, and begins the next. */
  advance(start: SlotStart, report: ActivityReport): void {
    const { knownSlot, isLate, isDisturbed } = start;
    const { id, call, verify, slotAt } = this.#membership;
    decodeBatch.flush();
    this.#knownSlot = knownSlot;
    if (this.#state === 'entered') {
      if (isDisturbed) this.#listener.restart();
      if (start.hasStalled) this.#listener.ledger?.stalls.interrupt();
      if (isDisturbed && this.#mark !== null) this.#mark.isIntact = false;
      this.#listener.advance({ slot: knownSlot, isJoining: this.#isJoiningIn(knownSlot), obstacle: this.#obstacle });
      this.viewer?.advance({ slot: start.slot, knownSlot, isExcused: isDisturbed || this.#isJoiningIn(start.slot) });
      if (verify !== null) this.#addDoubts(report);
      if (!this.#isJoiningIn(knownSlot)) this.#room?.advance(knownSlot, report);
      if (call.isPublisher) this.#addActivity(report);
    }
    [this.#isYielding, this.#isSilent] = [false, false];
    this.#sentMarks.isAsked ||= verify !== null && slotAt(knownSlot).toneless.includes(id);
    if (verify !== null && this.voice.canMark) this.#speak(start, !isLate && this.#state === 'entered');
  }

  decodes(codec: string): boolean {
    const { verify } = this.#membership;
    if (verify === null) return false;
    if (!isMarkCodec(codec)) this.#obstacle = 'codec';
    else if (codec === 'opus' && !verify.isSampled) this.#obstacle = 'not-sampled';
    return this.#obstacle === null;
  }

  onUndecodable(): void {
    this.#obstacle = 'not-sampled';
  }

  onSound(atMs: number): void {
    this.#listener.lastSoundMs = atMs - this.#membership.session.runStartMs;
  }

  onLevel(level: SoundLevel, atMs: number): void {
    this.#listener.ledger?.steadySound.add(level, atMs - this.#membership.session.runStartMs);
  }

  onGap(fromMs: number, toMs: number): void {
    const { runStartMs } = this.#membership.session;
    if (this.#state === 'entered') this.#listener.ledger?.stalls.add(fromMs - runStartMs, toMs - runStartMs);
  }

  onMark(mark: HeardMark): void {
    const { meeting, meetingCount, session, call } = this.#membership;
    const { ledger } = this.#listener;
    if (this.#state !== 'entered' || this.#obstacle !== null || call.subscriptions(true) === 0) return;
    const onsetMs = mark.onsetMs - session.runStartMs;
    // A spoken mark has no redundancy, so it counts only if it fits a mark that the meeting has sent.
    if (mark.isSpoken && mark.meeting !== meeting % SYLLABLE_CODES) return;
    if (!mark.isSpoken && mark.meeting !== meeting % MEETING_CODES) return ledger?.hearForeign(mark.meeting, onsetMs);
    const latestSlot = Math.floor((onsetMs + EARLY_MS_MAX) / SLOT_MS);
    const slot = latestSlot - ((latestSlot - mark.slot + SLOT_CODES) % SLOT_CODES);
    // An earlier mark may be one of this endpoint's previous call.
    if (slot * SLOT_MS < this.#enteredMs) return;
    // Meetings that have the same code differ in their idle slots.
    const isCodeShared = !mark.isSpoken && mark.meeting + MEETING_CODES < meetingCount;
    if (isCodeShared && isIdleSlot(meeting, slot)) return ledger?.hearForeign(mark.meeting, onsetMs);
    if (this.#markedSlots[mark.slot] !== slot) this.#listener.firstOnsetMs ??= onsetMs;
    ledger?.hear({ ...mark, slot, onsetMs, delayMs: Math.max(0, onsetMs - slot * SLOT_MS - MARK_OFFSET_MS) });
  }

  usableRatio(ratio: number | null): number | null {
    return this.#listener.usableRatio(ratio);
  }

  mosOf(input: QualityInput): number | null {
    return this.#listener.mosOf(input);
  }

  #isJoiningIn(slot: number): boolean {
    return slot * SLOT_MS < this.#joiningUntilMs;
  }

  #addDoubts(report: ActivityReport): void {
    const { suspects, tonelessSpeakers, wantsPause } = this.#listener;
    if (wantsPause) report.pauseRequests = append(report.pauseRequests, [this.#membership.id]);
    report.suspects.push(...suspects);
    if (tonelessSpeakers.length > 0) report.toneless = append(report.toneless, tonelessSpeakers);
    const videoSuspects = this.viewer?.account.suspects ?? [];
    if (videoSuspects.length > 0) report.videoSuspects = append(report.videoSuspects, videoSuspects);
  }

  #addActivity(report: ActivityReport): void {
    const { id, call, session } = this.#membership;
    const isOffline = session.impairment === 'offline';
    const mark = this.#mark;
    const hasSentSound = (this.voice.takeSentSoundMs() >= SOUND_MS_MIN && !this.#isYielding) || mark?.isIntact === true;
    const flags =
      (this.voice.canMark ? ACTIVITY.speaks : 0) |
      (hasSentSound && !this.#isMenuAudio(report.slot) ? ACTIVITY.sentSound : 0) |
      (call.sendsVideo?.() && !this.#isJoiningIn(report.slot) ? ACTIVITY.sendsVideo : 0) |
      (call.takesTurns ? ACTIVITY.takesTurns : 0) |
      (this.#wasSilent() ? ACTIVITY.wasSilent : 0) |
      ((call.countRoomPublishers?.() ?? null) !== null && !this.#isJoiningIn(report.slot) ? ACTIVITY.isListed : 0);
    const isLossy = session.impairment !== 'none' && session.impairedLink?.isLossy === true;
    report.members.push(id);
    report.flags.push((isOffline ? 0 : flags) | (isLossy ? ACTIVITY.isLossy : 0) | this.#cameraFlags(report.slot));
    if (mark !== null)
      report.marks.push({ ...mark, isIntact: mark.isIntact && !isOffline, isImpaired: mark.isImpaired || isImpaired(session) });
    this.#mark = null;
  }

  /** The audio of an impaired link can arrive at any time. */
  #wasSilent(): boolean {
    const { verify, session } = this.#membership;
    return verify !== null && !isImpaired(session) && (this.#isSilent || !this.voice.isOpen);
  }

  #cameraFlags(slot: number): number {
    const { camera } = this;
    const { video, session } = this.#membership;
    if (camera === undefined || !video?.call.hasCamera) return 0;
    // Viewers expect a sender only from the slot after its first report.
    if (isImpaired(session) || this.#isJoiningIn(slot + 1)) return ACTIVITY.hasCamera;
    const stamps = camera.isStamping ? ACTIVITY.stampsVideo : 0;
    const marks = camera.hasMarkedSince(slot * SLOT_MS) ? ACTIVITY.marksVideo : 0;
    return ACTIVITY.hasCamera | stamps | marks;
  }

  /** Silence is reported only after `SILENT_MS`, so sound counts from that long before the end of the prompts. */
  #isMenuAudio(slot: number): boolean {
    const mayHearPrompt = this.#membership.verify !== null || slot * SLOT_MS - this.#listener.lastSoundMs < GREETING_PAUSE_MS_MAX;
    return mayHearPrompt && slot * SLOT_MS + SILENT_MS < this.#joiningUntilMs;
  }

  #mustPause(slot: number, areReportsSlow: boolean, known: MeetingSlot): boolean {
    const { id, meeting } = this.#membership;
    const content = this.#state === 'entered' ? this.voice.content : 'tone';
    if (content === 'tone') return mustYield(id, slot, known);
    // With slow reports, any mark may be a spoken one.
    if (content === 'loud' || areReportsSlow) return !mayPlayRecording(id, meeting, slot, known);
    return mustYield(id, slot, known) || isDoubtedMarkDue(meeting, slot, known);
  }

  #speak({ slot, knownSlot, isLate }: SlotStart, mayMark: boolean): void {
    const { id, meeting, session, slotAt } = this.#membership;
    const known = slotAt(knownSlot);
    const atMs = session.runStartMs + slot * SLOT_MS + MARK_OFFSET_MS;
    const areReportsSlow = slot - knownSlot > PROMPT_LAG_SLOTS;
    if (!mayMark || !isMarkDue(id, meeting, slot, known)) {
      const isPauseRequested = known.pauseRequests.length > 0 && isIdleSlot(meeting, slot);
      this.#isYielding = isPauseRequested || this.#mustPause(slot, areReportsSlow, known);
      this.#isSilent = isPauseRequested && !isLate;
      // Two pauses cover the whole slot, because the members' audio reaches the mixer with different delays.
      if (this.#isYielding) for (const offsetMs of [0, SLOT_MS - MARK_MS]) this.voice.yieldTo(atMs - MARK_OFFSET_MS + offsetMs);
      return;
    }
    const isSpoken = isMarkSpoken(id, this.#sentMarks, areReportsSlow, known);
    const isWaiting = this.#obstacle === null && this.#listener.firstOnsetMs === null && slot * SLOT_MS - this.#enteredMs < GREETING_MS_MAX;
    const mark = {
      speaker: id,
      isSpoken,
      isIntact: false,
      isJoining: this.#isJoiningIn(slot),
      isImpaired: isImpaired(session),
      ...(isWaiting && { isWaiting }),
    };
    this.#mark = mark;
    this.#markedSlots[slot % SLOT_CODES] = slot;
    this.voice.sendMark({ meeting: meeting % MEETING_CODES, slot: slot % SLOT_CODES, isSpoken }, atMs, (latenessMs) => {
      mark.isIntact = latenessMs <= PACKET_LATE_MS_MAX;
      if (mark.isIntact) this.#sentMarks = { count: this.#sentMarks.count + 1, wasSpoken: isSpoken, isAsked: false };
    });
  }
}

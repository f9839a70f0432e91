// The meetings of one worker. One timer drives all their members: in every time slot, it publishes what they did in the
// previous one, and lets them judge the latest slot whose reports have arrived from all workers.

import type { Clock } from '../../base/clock.ts';
import { curvePeak } from '../../plan/load-profile.ts';
import { meetingOf } from '../../plan/plan.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { mediaHistoryOf } from '../media/history/media-history.ts';
import { Voice } from '../media/marks/voice.ts';
import type { Decode } from '../media/pictures/ffmpeg.ts';
import {
  ACTIVITY,
  type ActivityReport,
  CALLS_PER_ENDPOINT,
  decodeReport,
  encodeReport,
  endpointIndexOf,
  firstMemberId,
  groupIndexOf,
  type MemberId,
  type SentMark,
} from './activity.ts';
import { CallDirectory } from './call-directory.ts';
import { Hearing, HearingTable } from './hearing.ts';
import { MeetingLog } from './meeting-log.ts';
import { MeetingMember } from './member.ts';
import { isInOpusSample } from './opus-sample.ts';
import { MARK_OFFSET_MS, SLOT_MS } from './schedule.ts';
import { createMeetingSeries, type MeetingSeries } from './series.ts';
import type { MeetingCall, MemberSession, Membership } from './types.ts';
import { WorkerVideo } from './worker-video.ts';

/** The time that a report has to cross the swarm once its node has published it. */
const TRANSIT_MS = 500;
/** A slot is kept for marks that arrive up to this many slots late. */
const KEPT_SLOTS = 16;
/** Late reports in this many consecutive slots taint the run. A single stall of a node leaves little unverified. */
const LATE_SLOTS_MIN = 3;
/** A worker adds at most this many pairs, or about 4 KB, to a gossip message. The others remain unknown. */
const HEARING_PAIRS_MAX = 1_000;
const UNREPORTED_TYPES: readonly string[] = ['browser', 'sipp', 'exec'];
/** Who heard whom, and who saw whom. */
const GRIDS = ['hearing', 'seeing'] as const;
type GridName = (typeof GRIDS)[number];
/** The lists of a report in which several members can name the same one. */
const DOUBTS = ['suspects', 'toneless', 'videoSuspects', 'pauseRequests'] as const;

export interface WorkerMeetingsInit {
  readonly scenario: ValidScenario;
  readonly clock: Clock;
  /** Sends a report to all workers, including this one. */
  readonly publish: (report: Uint8Array) => void;
  /** How long a node holds a report back. It is the same on all nodes. */
  readonly batchMs: number;
  /** Reports that the generator has affected the measurements of this second. */
  readonly taint: (reason: string) => void;
  /** A simulation replaces the packet path. */
  readonly createVoice?: () => Voice;
  readonly findVideoDecoder?: (() => Decode | null) | undefined;
}

export class WorkerMeetings {
  readonly #init: WorkerMeetingsInit;
  readonly #lagSlots: number;
  readonly #unreportedPublishers: number;
  readonly #members = new Map<MemberId, MeetingMember>();
  readonly #calls = new CallDirectory();
  readonly #meetings = new Map<number, MeetingLog>();
  /** The members that have left in the current slot. */
  readonly #leavers: MemberId[] = [];
  /** Their last marks, which may have collided with those of others. */
  readonly #marksOfLeavers: SentMark[] = [];
  readonly #unreportedPairs: Record<GridName, number[]> = { hearing: [], seeing: [] };
  /** Undefined unless video is verified. */
  readonly #video: WorkerVideo | undefined;
  readonly #series = new Map<Recorder, MeetingSeries>();
  #runStartMs = 0;
  /** The current slot, or null while the worker has no members. */
  #slot: number | null = null;
  #hasDroppedPackets = false;
  #hasStalled = false;
  /** The latest series of slots in which reports came too late. */
  #lateSlots = { first: 0, last: Number.NEGATIVE_INFINITY };

  constructor(init: WorkerMeetingsInit) {
    this.#init = init;
    const verify = init.scenario.meetings?.verify;
    if (verify !== undefined && verify.video !== false) this.#video = new WorkerVideo(init.scenario, verify, init.findVideoDecoder);
    this.#lagSlots = 1 + Math.ceil((init.batchMs + TRANSIT_MS) / SLOT_MS);
    const unreported = init.scenario.groups.filter(({ type, meetings }) => meetings !== null && UNREPORTED_TYPES.includes(type));
    this.#unreportedPublishers = sum(unreported.map(({ perMeeting }) => Math.max(1, perMeeting)));
  }

  /** Returns null if the session has no meeting, or too many calls. */
  attend(planned: PlannedSession, session: MemberSession, recorder: Recorder, call: MeetingCall): MeetingMember | null {
    const { meetingIndex } = planned;
    const firstId = firstMemberId(planned.groupIndex, planned.endpointIndex);
    const id = Array.from({ length: CALLS_PER_ENDPOINT }, (_, index) => firstId + index).find((each) => !this.#members.has(each));
    if (meetingIndex < 0 || id === undefined) return null;
    const meeting = this.#meetings.getOrInsertComputed(meetingIndex, () => new MeetingLog());
    meeting.localMembers++;
    const video = call.video && this.#video && { ...this.#video.verificationOf(planned.groupIndex, recorder), call: call.video };
    const membership: Membership = {
      id,
      meeting: meetingIndex,
      meetingCount: this.#init.scenario.meetings?.count ?? 0,
      session,
      call,
      verify: this.#verificationOf(planned, recorder),
      hearing: this.#startGrid('hearing', id, meeting, session),
      video: video && { ...video, seeing: this.#startGrid('seeing', id, meeting, session) },
      unreportedPublishers: this.#unreportedPublishers,
      nowMs: this.#nowMs,
      slotAt: meeting.slotAt,
      links: meeting.links,
      nameOf: this.#nameOf,
      identifierOf: this.#calls.identifierOf,
    };
    const voice = this.#init.createVoice?.() ?? new Voice({ sendsMarks: membership.verify !== null });
    const member = new MeetingMember(membership, voice, (unreportedMark) => {
      if (unreportedMark !== null) this.#marksOfLeavers.push({ ...unreportedMark, isIntact: false });
      this.#members.delete(id);
      this.#calls.remove(id);
      if (call.isPublisher) this.#leavers.push(id);
      if (--meeting.localMembers === 0) this.#meetings.delete(meetingIndex);
    });
    this.#members.set(id, member);
    if (membership.hearing !== undefined) this.#calls.add(id, session);
    if (this.#slot === null) {
      this.#runStartMs = session.runStartMs;
      this.#beginSlot(Math.floor(this.#nowMs() / SLOT_MS));
    }
    return member;
  }

  /** Ignores a report that is malformed. */
  receive(bytes: Uint8Array): void {
    if (this.#slot === null) return;
    const report = decodeReport(bytes);
    if (report === null || report.slot > this.#nowMs() / SLOT_MS + 1) return;
    for (const grid of GRIDS) this.#receivePairs(grid, report[grid] ?? []);
    this.#video?.receive(report);
    this.#calls.receive(report, (member) => this.#logOf(member) !== undefined);
    if (report.slot <= this.#slot - this.#lagSlots) return this.#receiveLate(report, this.#slot);
    const { slot, members, flags, marks, suspects } = report;
    for (const [index, member] of members.entries()) this.#logOf(member)?.addMember(slot, member, flags[index] ?? 0);
    for (const mark of marks) this.#logOf(mark.speaker)?.open(slot).marks.push(mark);
    for (const suspect of suspects) this.#logOf(suspect)?.open(slot).suspects.push(suspect);
    for (const list of ['toneless', 'pauseRequests'] as const)
      for (const member of report[list] ?? []) this.#logOf(member)?.open(slot)[list].push(member);
    for (const [member = -1, ...sources] of report.links ?? []) this.#logOf(member)?.links.set(member, sources);
  }

  /** The kernel has dropped packets at one of the worker's sockets. */
  noteDroppedPackets(): void {
    this.#hasDroppedPackets = true;
  }

  noteLoopDelay(delayMs: number): void {
    this.#hasStalled ||= delayMs >= MARK_OFFSET_MS;
  }

  readonly #nowMs = (): number => this.#init.clock.nowMs() - this.#runStartMs;

  readonly #nameOf = (member: MemberId): string => `${this.#init.scenario.groups[groupIndexOf(member)]?.name}-${endpointIndexOf(member)}`;

  #startGrid(grid: GridName, id: MemberId, meeting: MeetingLog, session: MemberSession): Hearing | undefined {
    const mediaHistory = this.#init.scenario.meetings?.verify && mediaHistoryOf(session);
    if (mediaHistory === undefined) return undefined;
    meeting[grid] ??= new HearingTable();
    const hearing = new Hearing(id, meeting[grid], this.#nameOf, this.#unreportedPairs[grid]);
    mediaHistory[grid] = hearing;
    return hearing;
  }

  #receivePairs(grid: GridName, triples: readonly number[]): void {
    for (let at = 0; at + 2 < triples.length; at += 3) {
      const receiver = triples[at] as MemberId;
      this.#logOf(receiver)?.[grid]?.set(receiver, triples[at + 1] as MemberId, triples[at + 2] as number);
    }
  }

  #receiveLate({ members, flags }: ActivityReport, slot: number): void {
    const { scenario, taint } = this.#init;
    if (scenario.meetings?.verify === undefined || !members.some((member) => this.#logOf(member))) return;
    for (const [index, member] of members.entries()) this.#logOf(member)?.addLateMember(slot - this.#lagSlots, member, flags[index] ?? 0);
    const first = slot > this.#lateSlots.last + 1 ? slot : this.#lateSlots.first;
    this.#lateSlots = { first, last: slot };
    if (slot - first + 1 >= LATE_SLOTS_MIN) taint('meeting reports arrived late');
  }

  #verificationOf({ groupIndex, endpointIndex }: PlannedSession, recorder: Recorder): Membership['verify'] {
    const { scenario } = this.#init;
    const verify = scenario.meetings?.verify;
    const group = scenario.groups[groupIndex];
    if (verify === undefined || group === undefined) return null;
    const series = this.#series.getOrInsertComputed(recorder, () => createMeetingSeries(recorder, scenario.groups));
    const plannedCount = group.load.unit === 'endpoints' ? curvePeak(group.load.segments) : 0;
    return { ...verify, series, isSampled: isInOpusSample(endpointIndex, plannedCount, verify.sample) };
  }

  /** Returns undefined if the member's meeting has no member in this worker. */
  #logOf(member: MemberId): MeetingLog | undefined {
    const { scenario } = this.#init;
    const group = scenario.groups[groupIndexOf(member)];
    return group && this.#meetings.get(meetingOf(scenario, group, endpointIndexOf(member)));
  }

  #beginSlot(slot: number): void {
    this.#slot = slot;
    this.#init.clock.at(this.#runStartMs + (slot + 1) * SLOT_MS, () => this.#endSlot(slot));
  }

  #endSlot(endedSlot: number): void {
    this.#slot = null;
    if (this.#members.size + this.#leavers.length === 0) return;
    const lateMs = this.#nowMs() - (endedSlot + 1) * SLOT_MS;
    const slot = endedSlot + 1 + Math.max(0, Math.floor(lateMs / SLOT_MS));
    const knownSlot = slot - this.#lagSlots;
    const isLate = lateMs >= MARK_OFFSET_MS;
    const isDisturbed = this.#hasDroppedPackets || lateMs >= SLOT_MS;
    const hasStalled = this.#hasStalled || isLate;
    [this.#hasDroppedPackets, this.#hasStalled] = [false, false];
    this.#beginSlot(slot);
    const isVerified = this.#init.scenario.meetings?.verify !== undefined;
    const keptSlots = isVerified ? KEPT_SLOTS : 0;
    for (let each = endedSlot + 1 - this.#lagSlots; each <= knownSlot; each++)
      for (const log of this.#meetings.values()) log.complete(each, keptSlots);
    const leavers = this.#leavers.splice(0);
    const report: ActivityReport = {
      slot: slot - 1,
      members: leavers,
      flags: leavers.map(() => ACTIVITY.hasLeft),
      marks: this.#marksOfLeavers.splice(0),
      suspects: [],
    };
    for (const member of this.#members.values()) member.advance({ slot, knownSlot, isLate, isDisturbed, hasStalled }, report);
    for (const list of DOUBTS) if (list in report) report[list] = [...new Set(report[list])];
    const reportsPerBatch = Math.ceil(this.#init.batchMs / SLOT_MS);
    this.#calls.announce(report, reportsPerBatch);
    let room = 3 * Math.ceil(HEARING_PAIRS_MAX / reportsPerBatch);
    for (const grid of GRIDS) {
      const triples = this.#unreportedPairs[grid].splice(0).slice(0, room);
      room -= triples.length;
      if (triples.length > 0) report[grid] = triples;
    }
    const hasContent = (['members', ...DOUBTS, ...GRIDS] as const).some((list) => report[list]?.length);
    if (hasContent) this.#init.publish(encodeReport(report));
  }
}

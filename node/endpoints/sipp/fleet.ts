// Manages the SIPp processes of one group in one worker. Each endpoint occupies a call slot, and a process runs as many
// concurrent calls as it has occupied slots. A new process starts when no slot is free for the destination. A process
// whose last endpoint leaves finishes its calls and exits.

import { createSocket } from 'node:dgram';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { EndpointContext, GroupContext } from '../endpoint.ts';
import type { Destination } from './command.ts';
import type { SippOptions } from './options.ts';
import type { Outcome } from './outcome.ts';
import { type Part, type SippProcess, startSipp } from './process.ts';

export interface Fleet {
  /** Runs one endpoint's session. Resolves when the endpoint has left. */
  readonly stay: (context: EndpointContext, destination: Destination) => Promise<void>;
  /** Reads all statistics. */
  readonly flush: () => void;
  readonly close: () => Promise<void>;
}

interface Seat {
  readonly context: EndpointContext;
  readonly gone: () => void;
  /** Number of statistics rows when the endpoint left. A later row shows whether its call has ended. */
  leftAtRow: number;
}

interface Member {
  readonly key: string;
  readonly process: SippProcess;
  /** Occupied slots, which set the process's call limit. */
  readonly seats: Set<Seat>;
  /** Endpoints that have left and wait for their call to end. */
  readonly leaving: Set<Seat>;
  /** Occupied slots that have no answered call yet, in arrival order. */
  readonly unjoined: Set<Seat>;
  readonly startedMs: number;
  answered: number;
  /** The process accepts no more endpoints. */
  isOver: boolean;
}

/** Endpoints that join or leave within one interval change the call limit in a single step. */
const POLL_MS = 200;
/** Fraction of the grace period that SIPp may use to finish its calls before it is killed. */
const GRACE_SHARE = 0.9;

export function createFleet(group: GroupContext<SippOptions>): Fleet {
  const { options, clock } = group;
  const control = createSocket('udp4').unref();
  const members = new Set<Member>();
  let started = 0;
  let timer: NodeJS.Timeout | null = null;
  let isClosed = false;

  const poll = (): void => {
    for (const member of members) {
      member.process.poll();
      settle(member);
      if (member.process.rows() > 0 || clock.nowMs() - member.startedMs <= options.startTimeout) continue;
      endOf(member, {
        side: 'generator',
        cause: 'simulator-silent',
        example: `no statistics within ${options.startTimeout} ms of starting`,
      });
      member.process.kill();
    }
  };
  /** Calls made by exited processes, per partition of the injection rows. */
  const used = new Map<number, number>();
  const hire = (destination: Destination, key: string, part: Omit<Part, 'used'>): Member => {
    const seats = new Set<Seat>();
    const leaving = new Set<Seat>();
    const onFailedCall = (cause: string, answer: string | null): void =>
      nextOf(seats, leaving)?.context.fail(
        cause,
        `${answer === null ? '' : `${answer}, in response to `}a SIPp call to ${destination.server}`,
      );
    const process = startSipp({
      group,
      destination,
      number: started++,
      part: { ...part, used: used.get(part.number) ?? 0 },
      control,
      slots: () => seats.size,
      onFailedCall,
    });
    const startedMs = clock.nowMs();
    const member: Member = { key, process, seats, leaving, unjoined: new Set(), startedMs, answered: 0, isOver: false };
    members.add(member);
    timer ??= setInterval(poll, POLL_MS);
    process.ended.then((outcome) => {
      settle(member);
      used.set(part.number, (used.get(part.number) ?? 0) + process.begun());
      endOf(member, outcome);
      members.delete(member);
      if (members.size > 0 || timer === null) return;
      clearInterval(timer);
      timer = null;
    });
    return member;
  };
  return {
    stay(context, destination) {
      const part = partFor(options, context);
      const key = JSON.stringify([destination, part.number]);
      const isFree = (member: Member): boolean => !member.isOver && member.key === key && member.seats.size < options.endpointsPerProcess;
      return sit([...members].find(isFree) ?? hire(destination, key, part), context, clock);
    },
    flush: poll,
    async close() {
      const all = [...members];
      for (const { process } of all) process.kill();
      await Promise.all(all.map(({ process }) => process.ended));
      if (!isClosed) control.close();
      isClosed = true;
    },
  };
}

/** Returns the partition of injection rows for this endpoint and the others in its process. */
function partFor({ inject, endpointsPerProcess }: SippOptions, { endpointIndex, share }: EndpointContext): Omit<Part, 'used'> {
  if (inject.length === 0) return { number: 0, of: 1 };
  const { stripe, stripes, endpointsMax } = share;
  const processes = Math.max(1, Math.ceil(endpointsMax / endpointsPerProcess));
  const place = Math.floor(Math.floor(endpointIndex / stripes) / endpointsPerProcess) % processes;
  return { number: stripe + stripes * place, of: stripes * processes };
}

function sit(member: Member, context: EndpointContext, clock: Clock): Promise<void> {
  const { process, seats, leaving, unjoined } = member;
  const { signal } = context;
  return new Promise((resolve) => {
    let deadline: TimerEntry | null = null;
    const gone = (): void => {
      for (const set of [seats, leaving, unjoined]) set.delete(seat);
      signal.removeEventListener('abort', leave);
      if (deadline !== null) clock.cancel(deadline);
      resolve();
    };
    const seat: Seat = { context, gone, leftAtRow: 0 };
    const leave = (): void => {
      seats.delete(seat);
      unjoined.delete(seat);
      const isLast = seats.size === 0;
      if (isLast) member.isOver = true;
      if (signal.reason === 'now') {
        if (isLast && leaving.size === 0) process.kill();
        else if (isLast) process.finish();
        return gone();
      }
      leaving.add(seat);
      seat.leftAtRow = process.rows();
      if (isLast) process.finish();
      deadline = clock.at(clock.nowMs() + context.graceMs * GRACE_SHARE, () => {
        // The last endpoint stays until the process has exited.
        if (seats.size === 0 && leaving.size === 1) process.kill();
        else gone();
      });
    };
    seats.add(seat);
    unjoined.add(seat);
    signal.addEventListener('abort', leave, { once: true });
  });
}

/** Picks the endpoint that reports a failed call, round robin, because calls are not tied to endpoints. */
function nextOf(seats: Set<Seat>, leaving: Set<Seat>): Seat | undefined {
  const [first] = seats;
  if (first === undefined) return leaving.values().next().value;
  seats.delete(first);
  seats.add(first);
  return first;
}

/** Marks one endpoint as joined per answered call. Releases leaving endpoints once the active calls no longer exceed the occupied slots. */
function settle(member: Member): void {
  const { process, seats, leaving, unjoined } = member;
  const answers = process.answered() - member.answered;
  member.answered += answers;
  for (const seat of [...unjoined].slice(0, answers)) {
    unjoined.delete(seat);
    seat.context.joined();
  }
  if (process.active() > seats.size) return;
  // Skips the next row, which may have been written before the endpoint left.
  for (const seat of leaving) if (seats.size > 0 && process.rows() > seat.leftAtRow + 1) seat.gone();
}

function endOf(member: Member, outcome: Outcome | null): void {
  member.isOver = true;
  for (const { context, gone } of [...member.seats, ...member.leaving]) {
    if (outcome?.side === 'target') context.fail(outcome.cause, outcome.example);
    else if (outcome !== null) context.broken(outcome.cause, outcome.example);
    gone();
  }
}

// The sending side of window delivery, as a pure state machine. A node offers each window once to its aggregator, which
// may merge it. The coordinator is authoritative: the node polls it and retransmits missing windows unmerged, within
// the credit that it grants. A window is therefore part of at most one merged group (P6).

import type { NodeId } from '../messages.ts';
import { type AckMessage, type DeliveryView, EMPTY_VIEW, type WindowRange, type WindowsMessage } from './messages.ts';

/** An aggregator that has not acknowledged an offer for this long is avoided. This also limits unacknowledged offers. */
const ACK_TIMEOUT_MS = 3000;
/** Long enough for the coordinator to declare a dead aggregator down, which removes it from the view. */
const AVOID_MS = 15_000;
/** Time allowed for a window to pass through an aggregator. An earlier retransmission would invalidate its merged group. */
const TRANSIT_MS = 4000;
/** Polling interval while no loss is suspected. At 1,000 nodes, the coordinator handles 100 polls per second. */
const POLL_IDLE_MS = 10_000;
const POLL_MS = 1000;
/** A node that has closed no window for this long has finished, and the verdict waits for its last windows. */
const QUIET_MS = 1500;

export type SenderEvent =
  | { readonly type: 'tick' }
  | { readonly type: 'view'; readonly view: DeliveryView }
  /** The window is in the spool. */
  | { readonly type: 'window-closed'; readonly number: number }
  | { readonly type: 'ack'; readonly from: NodeId; readonly ack: AckMessage };

/** Read `ranges` from the spool and send them with `header`. Transmissions to one node must keep their order. */
export interface Transmission {
  readonly to: NodeId;
  readonly header: Omit<WindowsMessage, 'frames'>;
  readonly ranges: readonly WindowRange[];
  /** Whether `to` may merge the windows. All other windows are signed, so that no voter can change them (P7). */
  readonly isEntrusted: boolean;
}

interface Offer {
  readonly number: number;
  readonly to: NodeId;
  readonly serial: number;
  readonly sentMs: number;
  isAcknowledged: boolean;
}

/** `last` is the highest number in the spool. An earlier incarnation may have offered those windows, so this one does not. */
export const createSender = (last: number, nowMs: number) => ({
  view: EMPTY_VIEW,
  serial: 0,
  last,
  closedMs: nowMs,
  /** The first unsent window that was closed while the view was deferring. */
  deferredFrom: null as number | null,
  /** Offers of the last TRANSIT_MS, oldest first. */
  offers: [] as Offer[],
  avoidedUntilMs: new Map<NodeId, number>(),
  /** The current coordinator has counted every window up to this number. */
  confirmed: 0,
  /** Windows up to this number may be lost, so the node polls often until they are confirmed. */
  doubtful: last,
  polledMs: nowMs,
  /** The highest window and the serial of the latest retransmission. */
  resentUpTo: 0,
  resentSerial: 0,
  wakeAtMs: Number.POSITIVE_INFINITY,
});
export type SenderState = ReturnType<typeof createSender>;

function transmit(state: SenderState, to: NodeId, ranges: readonly WindowRange[], isFirstOffer: boolean): Transmission {
  state.serial += 1;
  const isEntrusted = isFirstOffer && state.view.isMerging;
  return { to, header: { type: 'windows', serial: state.serial, last: state.last, isFirstOffer }, ranges, isEntrusted };
}

function expireOffers(state: SenderState, nowMs: number): void {
  for (const offer of state.offers) {
    if (offer.isAcknowledged || nowMs - offer.sentMs < ACK_TIMEOUT_MS) continue;
    state.avoidedUntilMs.set(offer.to, nowMs + AVOID_MS);
    state.doubtful = state.last;
  }
  state.offers = state.offers.filter(({ sentMs }) => nowMs - sentMs < TRANSIT_MS);
}

function offer(state: SenderState, number: number, nowMs: number): Transmission[] {
  state.last = number;
  state.closedMs = nowMs;
  const first = state.deferredFrom ?? number;
  state.deferredFrom = state.view.isDeferring === true ? first : null;
  if (state.deferredFrom !== null) return [];
  const to = state.view.aggregators.find((voter) => (state.avoidedUntilMs.get(voter) ?? nowMs) <= nowMs);
  if (to === undefined) {
    state.doubtful = number;
    return [];
  }
  const transmission = transmit(state, to, [{ first, last: number }], true);
  for (let windowNumber = first; windowNumber <= number; windowNumber++)
    state.offers.push({ number: windowNumber, to, serial: state.serial, sentMs: nowMs, isAcknowledged: false });
  return [transmission];
}

/** Returns the highest window number before any window that may still be in transit to the coordinator. */
function lastOverdue({ offers, view, last, confirmed }: SenderState): number {
  const inTransit = offers.find(({ number, to, isAcknowledged }) => number > confirmed && !(to === view.coordinator && isAcknowledged));
  return inTransit === undefined ? last : inTransit.number - 1;
}

function retransmit(state: SenderState, to: NodeId, { serial, missing, credit }: AckMessage): Transmission[] {
  // The stream is ordered, so any window that is still missing after this serial was lost.
  if (serial >= state.resentSerial) state.resentUpTo = 0;
  const overdueUpTo = lastOverdue(state);
  const ranges: WindowRange[] = [];
  let remainingCredit = credit;
  for (const hole of missing) {
    if (hole.first > overdueUpTo) break;
    state.doubtful = Math.max(state.doubtful, Math.min(hole.last, overdueUpTo));
    const last = Math.min(hole.last, overdueUpTo, hole.first + remainingCredit - 1);
    const first = Math.max(hole.first, state.resentUpTo + 1);
    remainingCredit -= Math.max(0, last - hole.first + 1);
    if (first <= last) ranges.push({ first, last });
  }
  const newest = ranges.at(-1);
  if (newest === undefined) return [];
  const transmission = transmit(state, to, ranges, false);
  // A window that has been sent unmerged must not be offered for merging.
  if (newest.last >= (state.deferredFrom ?? Number.POSITIVE_INFINITY)) state.deferredFrom = null;
  state.resentUpTo = newest.last;
  state.resentSerial = state.serial;
  return [transmission];
}

function onAck(state: SenderState, from: NodeId, ack: AckMessage, nowMs: number): Transmission[] {
  state.avoidedUntilMs.delete(from);
  for (const offer of state.offers) if (offer.to === from && offer.serial <= ack.serial) offer.isAcknowledged = true;
  if (from !== state.view.coordinator) return [];
  state.confirmed = Math.min(ack.upTo, state.last);
  state.polledMs = nowMs;
  return retransmit(state, from, ack);
}

function onView(state: SenderState, view: DeliveryView): void {
  if (view.coordinator !== state.view.coordinator) {
    state.confirmed = 0;
    state.resentUpTo = 0;
  }
  state.view = view;
}

function pollAtMs({ view, confirmed, last, doubtful, polledMs, closedMs, deferredFrom }: SenderState): number {
  if (view.coordinator === null || confirmed >= last) return Number.POSITIVE_INFINITY;
  // A node that leaves before the start closes no further window.
  if (deferredFrom !== null) return Math.max(polledMs + POLL_MS, closedMs + QUIET_MS);
  if (confirmed < doubtful) return polledMs + POLL_MS;
  return Math.min(polledMs + POLL_IDLE_MS, Math.max(polledMs + POLL_MS, closedMs + QUIET_MS));
}

/** Advances the sender by one event. The caller sends a tick at `state.wakeAtMs`. */
export function stepSender(state: SenderState, event: SenderEvent, nowMs: number): Transmission[] {
  const transmissions = event.type === 'ack' ? onAck(state, event.from, event.ack, nowMs) : [];
  expireOffers(state, nowMs);
  if (event.type === 'view') onView(state, event.view);
  if (event.type === 'window-closed') transmissions.push(...offer(state, event.number, nowMs));
  const { coordinator } = state.view;
  if (coordinator !== null && nowMs >= pollAtMs(state)) {
    state.polledMs = nowMs;
    // A message that is already going to the coordinator is acknowledged like a poll.
    if (!transmissions.some(({ to }) => to === coordinator)) transmissions.push(transmit(state, coordinator, [], false));
  }
  state.wakeAtMs = pollAtMs(state);
  return transmissions;
}

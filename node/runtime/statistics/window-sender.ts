// Runs the sender state machine (core/delivery/sender.ts) with the node's spool and a timer.

import { encodeDelivery } from '../../core/codec/delivery-codec.ts';
import type { Prover } from '../../core/codec/delivery-proofs.ts';
import { type AckMessage, DELIVERY_LIMITS, type DeliveryView, splitFrames } from '../../core/delivery/messages.ts';
import { createSender, type SenderEvent, stepSender, type Transmission } from '../../core/delivery/sender.ts';
import type { NodeId, WindowFrame } from '../../core/messages.ts';
import type { RuntimeClock } from '../dependencies.ts';

export interface WindowSenderInit {
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** The highest number in the spool. */
  readonly windowLast: number;
  readonly readSpool: (first: number, last: number) => Promise<readonly WindowFrame[]>;
  readonly prove: Prover;
  readonly send: (to: NodeId, bytes: Uint8Array) => void;
  /** `coordinator` has counted this node's windows up to `upTo`. */
  readonly onConfirmed: (coordinator: NodeId, upTo: number) => void;
  readonly onFailure: (message: string) => void;
}

export function createWindowSender(init: WindowSenderInit) {
  const { clock } = init;
  const state = createSender(init.windowLast, clock.nowMs());
  let sending: Promise<void> = Promise.resolve();
  let cancelTimer: () => void = () => {};
  let isStopped = false;

  const transmit = async ({ to, header, ranges, isEntrusted }: Transmission, closedFrame: WindowFrame | undefined): Promise<void> => {
    const frames = closedFrame !== undefined && ranges[0]?.first === closedFrame.number ? [closedFrame] : [];
    if (frames.length === 0) for (const { first, last } of ranges) frames.push(...(await init.readSpool(first, last)));
    // An oversized window becomes a gap in the report, and does not block the others.
    const sendable = frames.filter(({ payload }) => payload.byteLength <= DELIVERY_LIMITS.windowBytesMax);
    const parts = splitFrames(sendable.map((frame) => ({ ...frame, proof: init.prove(frame, isEntrusted ? to : null) })));
    // An empty retransmission would immediately trigger the same request again, forever.
    if (parts.length === 0 && ranges.length > 0 && !header.isFirstOffer) return;
    const lastPart = parts.pop() ?? [];
    // Only the last part carries the serial, because its acknowledgment must cover all of them.
    for (const part of parts) init.send(to, encodeDelivery({ ...header, serial: header.serial - 1, frames: part }));
    init.send(to, encodeDelivery({ ...header, frames: lastPart }));
  };

  const step = (event: SenderEvent, closedFrame?: WindowFrame): void => {
    if (isStopped) return;
    for (const transmission of stepSender(state, event, clock.nowMs())) {
      sending = sending
        .then(() => (isStopped ? undefined : transmit(transmission, closedFrame)))
        .catch((error) => init.onFailure(`the spool cannot be read: ${(error as Error).message}`));
    }
    cancelTimer();
    if (Number.isFinite(state.wakeAtMs))
      cancelTimer = clock.after(Math.max(1, state.wakeAtMs - clock.nowMs()), () => step({ type: 'tick' }));
  };

  return {
    view: (view: DeliveryView): void => step({ type: 'view', view }),
    /** Call once the window is in the spool. */
    closed: (frame: WindowFrame): void => step({ type: 'window-closed', number: frame.number }, frame),
    ack(from: NodeId, ack: AckMessage): void {
      if (from === state.view.coordinator && ack.upTo > state.last) {
        // The voters would discard this node's next windows as duplicates, and no gap would show it.
        const counts = `it has ${state.last} windows of statistics, and the swarm has ${ack.upTo} from this node`;
        return init.onFailure(
          `the data folder is an old copy, or another machine uses a copy of it: ${counts}; join with a new --data folder`,
        );
      }
      step({ type: 'ack', from, ack });
      if (from === state.view.coordinator) init.onConfirmed(from, state.confirmed);
    },
    stop(): void {
      isStopped = true;
      cancelTimer();
    },
  };
}

export type WindowSender = ReturnType<typeof createWindowSender>;

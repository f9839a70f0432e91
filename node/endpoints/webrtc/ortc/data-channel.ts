// A data channel that user code has negotiated, with the events of the W3C's RTCDataChannel. It counts its messages, and is
// expected to open and to accept what is sent.

import * as z from 'zod';
import type { DataChannelParameters, OrtcDataChannel } from '../../../api/ortc.ts';
import { DELIVERY_INTERVAL_MS } from '../../../protocols/webrtc/expectations.ts';
import type { NegotiatedChannel } from '../../../protocols/webrtc/link/types.ts';
import type { PeerConnection } from '../../../protocols/webrtc/peer.ts';
import type { Expectation } from '../../../stats/delivery-account.ts';
import { checked } from './parameters.ts';
import type { OrtcHost } from './types.ts';

const parametersSchema = z.object({
  id: z.int().min(0).max(1_022),
  label: z.string().default(''),
  protocol: z.string().default(''),
  ordered: z.boolean().default(true),
  maxPacketLifeTime: z.int().min(0).nullish(),
  maxRetransmits: z.int().min(0).nullish(),
});

export class Channel extends EventTarget implements OrtcDataChannel {
  readonly label: string;
  readonly protocol: string;
  readyState: OrtcDataChannel['readyState'] = 'connecting';
  readonly #host: OrtcHost;
  readonly #channel: NegotiatedChannel | null;
  readonly #expectation: Expectation;
  readonly #onClosed: () => void;
  #isBlocked = false;

  constructor(parameters: DataChannelParameters, peer: PeerConnection, host: OrtcHost, onClosed: () => void) {
    super();
    const init = checked(parametersSchema, parameters, 'data channel parameters');
    const { clock, client, context, series, expectations, timeoutMs } = host;
    this.label = init.label;
    this.protocol = init.protocol;
    this.#host = host;
    this.#onClosed = onClosed;
    this.#expectation = expectations.open('data', timeoutMs);
    this.#channel = peer.createChannel({
      ...init,
      // The application adds its listeners only after its own signaling, as it can in a browser, where opening takes a task.
      onOpen: () => client.at(clock.nowMs(), () => this.#open()),
      onClosed: () => this.readyState === 'open' && client.at(clock.nowMs() + DELIVERY_INTERVAL_MS, () => this.close()),
      onMessage: (message) => {
        this.#open();
        series.dataReceived.add(1);
        this.dispatchEvent(new MessageEvent('message', { data: typeof message === 'string' ? message : message.buffer }));
      },
    });
    this.#measure();
    client.at(clock.nowMs() + timeoutMs, () => {
      if (this.readyState === 'connecting') context.fail('data-refused', `data channel ${this.label} did not open within ${timeoutMs} ms`);
    });
  }

  #open(): void {
    if (this.readyState !== 'connecting') return;
    this.readyState = 'open';
    this.#expectation.measure(1);
    this.dispatchEvent(new Event('open'));
  }

  #measure(): void {
    if (this.readyState === 'closed') return;
    const { client, clock } = this.#host;
    this.#expectation.measure(this.readyState === 'open' && !this.#isBlocked ? 1 : 0);
    client.at(clock.nowMs() + DELIVERY_INTERVAL_MS, () => this.#measure());
  }

  send(data: string | ArrayBuffer | ArrayBufferView): void {
    if (this.readyState === 'connecting') throw new DOMException(`data channel ${this.label} is not open yet`, 'InvalidStateError');
    if (this.readyState === 'closed') return;
    const bytes = ArrayBuffer.isView(data) ? Buffer.from(data.buffer, data.byteOffset, data.byteLength) : data;
    this.#isBlocked = this.#channel?.send(bytes instanceof ArrayBuffer ? Buffer.from(bytes) : bytes) !== true;
    if (this.#isBlocked) this.#host.context.fail('data-blocked', `data channel ${this.label} is closed or its send buffer is full`);
    else this.#host.series.dataSent.add(1);
  }

  close(): void {
    if (this.readyState === 'closed') return;
    this.#host.expectations.close(this.#expectation);
    this.#channel?.close();
    this.#onClosed();
    this.end();
  }

  /** The call has ended, which decides whether the channel is still expected. */
  end(): void {
    this.readyState = 'closed';
    queueMicrotask(() => this.dispatchEvent(new Event('close')));
  }
}

// One ORTC transport: a peer connection that gets its parameters from user code instead of descriptions. The connection
// opens at the first use, because applications create transports that they may never need.

import type * as Ortc from '../../../api/ortc.ts';
import { mergeTotals, NOTHING_RECEIVED } from '../../../protocols/clients/call-stats.ts';
import type { ClientGuard } from '../../../protocols/clients/types.ts';
import { isRtcMediaKind, type ReceiveParameters, receivedCodecs } from '../../../protocols/webrtc/negotiation.ts';
import type { PeerConnection } from '../../../protocols/webrtc/peer.ts';
import { PublisherSet, SSRCS_PER_TRACK } from '../../../protocols/webrtc/publisher-set.ts';
import type { OpenPeerOptions } from '../types.ts';
import { Channel } from './data-channel.ts';
import { formatsOf, peerTransportOf, transportParametersOf } from './parameters.ts';
import { Sender, type SenderInit, statsReportOf, Track } from './sender.ts';
import type { OrtcHost } from './types.ts';

/** Senders, receivers and channels. More are a sign that the application never stops them. */
const PARTS_MAX = 512;
/** A receiver that is paused within this time was created for a paused publisher, so no media has been promised. */
const PAUSE_WITHIN_MS = 1_000;

export interface TransportInit {
  /** Resolves to null if the call ends before it has begun. */
  readonly host: Promise<OrtcHost | null>;
  readonly guard: ClientGuard;
  readonly microphone: SenderInit['microphone'];
  readonly hasChannels: boolean;
  readonly peerOptions: () => OpenPeerOptions;
  readonly onClosed: () => void;
}

export class Transport extends EventTarget implements Ortc.OrtcTransport {
  state: Ortc.OrtcTransport['state'] = 'new';
  readonly #init: TransportInit;
  readonly #publishers = new PublisherSet();
  readonly #senders = new Set<Sender>();
  readonly #receivers = new Map<Ortc.RtpReceiver, ReceiveParameters>();
  readonly #channels = new Set<Channel>();
  #peer: PeerConnection | null = null;
  #sentTracks = 0;
  #receivedTracks = 0;
  #isClosedByUser = false;

  constructor(init: TransportInit) {
    super();
    this.#init = init;
  }

  #setState(state: Transport['state']): void {
    if (this.state === state || this.state === 'failed' || this.state === 'closed') return;
    this.state = state;
    // User code must not run inside the link's callbacks.
    queueMicrotask(() => this.dispatchEvent(new Event('statechange')));
  }

  /** Runs an operation on the connection. It resolves to false if the call has ended, which the guard turns into an error. */
  #use<Result>(operation: (peer: PeerConnection, host: OrtcHost) => Result | Promise<Result | false>): Promise<Result> {
    return this.#init.guard(async () => {
      const host = await this.#init.host;
      if (host === null || !host.isActive()) return false;
      this.#requireOpen();
      if (this.#senders.size + this.#receivers.size + this.#channels.size >= PARTS_MAX)
        throw new RangeError(`a transport can have at most ${PARTS_MAX} senders, receivers and data channels: stop the unused ones`);
      const onConnected = (): void => this.#setState('connected');
      this.#peer ??= host.openPeer({ ...this.#init.peerOptions(), publishers: this.#publishers, onConnected });
      const result = await operation(this.#peer, host);
      if (result === false) this.#requireOpen();
      return result;
    });
  }

  #requireOpen(): void {
    if (this.#isClosedByUser) throw new DOMException('the transport is closed', 'InvalidStateError');
  }

  getLocalParameters({ iceRestart = false } = {}): Promise<Ortc.TransportParameters> {
    return this.#use(async (peer) => {
      const local = await peer.localTransport(iceRestart);
      return local !== null && transportParametersOf(local);
    });
  }

  async setRemoteParameters(parameters: Ortc.TransportParameters): Promise<void> {
    const remote = peerTransportOf(parameters);
    await this.#use((peer) => {
      if (this.state === 'new') this.#setState('connecting');
      return peer.setRemoteTransport(remote);
    });
  }

  send(track: Ortc.MediaTrack, parameters: Ortc.RtpParameters): Promise<Ortc.RtpSender> {
    return this.#use(({ party }) => {
      const sender: Sender = new Sender(track, parameters, {
        name: party.name,
        // SSRCs are never reused, because the server keeps SRTP state for each.
        ssrc: party.ssrc + SSRCS_PER_TRACK * ++this.#sentTracks,
        publishers: this.#publishers,
        microphone: this.#init.microphone,
        onStopped: () => this.#senders.delete(sender),
      });
      this.#senders.add(sender);
      return sender;
    });
  }

  receive(kind: Ortc.MediaKind, parameters: Ortc.RtpParameters): Promise<Ortc.RtpReceiver> {
    return this.#use((peer, { client, clock, expectMedia }) => {
      if (!isRtcMediaKind(kind)) throw new TypeError(`the kind must be audio or video, not ${kind}`);
      const formats = formatsOf(parameters, receivedCodecs(kind));
      const { ssrc, rtx } = parameters.encodings?.[0] ?? {};
      const mid = parameters.mid ?? `receiver-${this.#receivedTracks++}`;
      if (this.#receivers.values().some((line) => line.mid === mid)) throw new TypeError(`another receiver has the mid ${mid}`);
      const source = ssrc === undefined ? null : { ssrc, repairSsrc: rtx?.ssrc ?? null };
      const publisher = parameters.rtcp?.cname ?? `mid ${mid}`;
      let isPaused = false;
      // A pause restarts the track's measurement, but the counters of a statistics report never decrease.
      let earlier = NOTHING_RECEIVED;
      const totals = () => mergeTotals([earlier, peer.totals(mid)]);
      const isWaiting = (): boolean => this.#receivers.has(receiver) && !isPaused;
      const setPaused = (next: boolean): void => {
        if (next && !isPaused) earlier = { ...totals(), jitterMs: 0 };
        isPaused = next;
        if (this.#receivers.has(receiver)) peer.setPublisher(mid, isPaused ? null : publisher);
        if (!isPaused) client.at(clock.nowMs() + PAUSE_WITHIN_MS, () => isWaiting() && expectMedia());
      };
      const receiver: Ortc.RtpReceiver = {
        track: new Track(mid, kind, null),
        pause: () => setPaused(true),
        resume: () => setPaused(false),
        getStats: () => {
          const { packetsReceived, lost, jitterMs } = totals();
          return statsReportOf([
            { type: 'inbound-rtp', kind, ssrc: ssrc ?? 0, packetsReceived, packetsLost: lost, jitter: jitterMs / 1000 },
          ]);
        },
        stop: () => {
          if (this.#receivers.delete(receiver)) peer.setReceiving([...this.#receivers.values()]);
        },
      };
      this.#receivers.set(receiver, { kind, mid, ...formats, source, stream: publisher, isSourceFixed: source !== null });
      peer.setReceiving([...this.#receivers.values()]);
      setPaused(false);
      return receiver;
    });
  }

  async createDataChannel(parameters: Ortc.DataChannelParameters): Promise<Ortc.OrtcDataChannel> {
    if (!this.#init.hasChannels) throw new TypeError('the client has no data channels: add dataChannels: true to its ortc');
    return this.#use(async (peer, host) => {
      if ((await peer.localTransport(false)) === null) return false;
      const channel: Channel = new Channel(parameters, peer, host, () => this.#channels.delete(channel));
      this.#channels.add(channel);
      return channel;
    });
  }

  getStats(): Ortc.StatsReport {
    const roundTripMs = this.#peer?.totals().roundTripMs ?? null;
    const pair = statsReportOf(roundTripMs === null ? [] : [{ type: 'candidate-pair', currentRoundTripTime: roundTripMs / 1000 }]);
    return new Map([...pair, ...[...this.#senders, ...this.#receivers.keys()].flatMap((part) => [...part.getStats()])]);
  }

  close(): void {
    this.#isClosedByUser = true;
    // The tracks of a failed transport remain expected.
    if (this.state === 'failed' || this.state === 'closed') return;
    this.#setState('closed');
    for (const channel of this.#channels) channel.close();
    this.#peer?.close({ endsTracks: true });
    for (const sender of this.#senders) sender.stop();
    this.#receivers.clear();
    this.#init.onClosed();
  }

  /** The call has ended, and has closed the connection. */
  end(hasFailed: boolean): void {
    this.#setState(hasFailed ? 'failed' : 'closed');
    for (const channel of this.#channels) channel.end();
  }
}

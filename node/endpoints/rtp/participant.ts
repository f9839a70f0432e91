// Runs the session of an `rtp` endpoint. It opens the streams at its scheduled start, checks that packets keep
// arriving, and closes the streams when it leaves.

import type { Endpoint, EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { Template } from '../../plan/template.ts';
import { CallExpectations } from '../../protocols/calls/call-expectations.ts';
import { describeSilence } from '../../protocols/calls/error-reporting.ts';
import { identifyStream } from '../../protocols/calls/stream-identity.ts';
import { preferFamily, resolverOf } from '../../protocols/dns/resolver.ts';
import type { MediaEngine } from '../../protocols/media/engine/engine.ts';
import type { MediaPort, MediaSeries, MediaStream, RemoteMedia, SrtpKey } from '../../protocols/media/engine/engine-types.ts';
import { audioListenerOf, mediaHistoryOf } from '../../protocols/media/history/media-history.ts';
import { type PacketScript, randomStart, scriptBitsPerSecond } from '../../protocols/media/packet-script.ts';
import type { PictureSample } from '../../protocols/media/pictures/picture-sample.ts';
import { SendStamps } from '../../protocols/media/send-stamp.ts';
import { allowsSilence, type StreamPolicy } from '../../stats/delivery-account.ts';
import type { RtpOptions } from './options.ts';

export interface CompiledStream {
  readonly to: Template;
  readonly rtcpTo: Template | null;
  readonly scriptOf: (endpointIndex: number) => PacketScript;
  readonly payloadType: number;
  readonly isReceiving: boolean;
  readonly srtp: { readonly send: Template; readonly receive: Template } | null;
  readonly series: MediaSeries;
}

export interface RtpGroup extends GroupContext<RtpOptions> {
  readonly streams: readonly CompiledStream[];
  readonly engine: MediaEngine;
  readonly pictures: PictureSample;
  /** Opens a port for one stream. Closing a shared port has no effect. */
  readonly openPort: () => Promise<MediaPort>;
  readonly countFailure: (cause: string) => void;
}

export const HOST_PORT = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/;

export class RtpParticipant implements Endpoint {
  readonly #group: RtpGroup;
  readonly #context: EndpointContext;
  readonly #ports: MediaPort[] = [];
  readonly #streams: {
    readonly stream: MediaStream;
    readonly port: MediaPort;
    readonly expectations: CallExpectations;
    readonly isReceiving: boolean;
    readonly policy: StreamPolicy | undefined;
    received: number;
  }[] = [];

  constructor(group: RtpGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
  }

  async run(): Promise<void> {
    const { options, streams } = this.#group;
    try {
      for (const stream of streams) if (!(await this.#open(stream))) return;
      if (options.joinedWhen === 'sending' || !this.#streams.some(({ isReceiving, policy }) => isReceiving && policy !== 'optional'))
        this.#context.joined();
      await this.#watchForSilence();
    } finally {
      for (const { stream, expectations } of this.#streams) {
        stream.close();
        expectations.close();
      }
      for (const port of this.#ports) port.close();
    }
  }

  async #open(compiled: CompiledStream): Promise<boolean> {
    const { engine, options, openPort, runId } = this.#group;
    const { rng, dueMs, runStartMs, signal } = this.#context;
    try {
      const remote = await this.#resolveRemote(compiled);
      const srtp = this.#renderKeys(compiled);
      if (remote === null || srtp === undefined) return false;
      const port = await openPort();
      this.#ports.push(port);
      if (signal.aborted) return false;
      const { payloadType, isReceiving, series } = compiled;
      const script = compiled.scriptOf(this.#context.endpointIndex);
      const expectations = new CallExpectations(this.#context, options.firstPacketTimeout);
      const identity = { port, remote, ssrc: rng.uint32() };
      this.#context.addHistory?.({ writeHistory: (writer) => identifyStream(writer, identity) });
      const stream = engine.openStream({
        ...identity,
        firstSequence: rng.below(0x10000),
        firstTimestamp: rng.uint32(),
        cname: rng.uint32().toString(36),
        script,
        sendPayloadType: payloadType,
        ...randomStart(script, dueMs, rng),
        receive: isReceiving
          ? {
              payloadTypes: [payloadType],
              clockRateHz: script.clockRateHz,
              codec: script.kind === 'audio' ? script.codec : null,
              videoCodec: script.kind === 'video' ? script.codec : undefined,
              expectedBitsPerSecond: scriptBitsPerSecond(script),
            }
          : null,
        dtmfPayloadType: null,
        srtp,
        series,
        impairedLink: this.#context.impairedLink,
        stamps: new SendStamps(runId, runStartMs),
        sampleVideo: script.kind === 'video' ? this.#group.pictures.of(this.#context) : undefined,
        onUsable: (direction, ratio) => expectations.measure(script.kind, direction, ratio),
        expectsReports: options.expectReports,
        onMediaTimeout: (detail) => this.#fail('media-timeout', `outgoing ${script.kind}: ${detail}`),
        listener: script.kind === 'audio' ? audioListenerOf(this.#context, null) : undefined,
        onQuality: (interval) => mediaHistoryOf(this.#context)?.addQuality(script.kind, interval),
        onMos: (mos) => this.#context.reportScore?.('audio', mos),
        ...(options.joinedWhen === 'media' ? { onFirstPacket: () => this.#context.joined() } : {}),
      });
      expectations.setExpecting(script.kind, isReceiving);
      const policy = this.#context.streamPolicy?.(`${script.kind}-in`);
      if (policy !== undefined) stream.setExpecting(false);
      this.#streams.push({ stream, port, expectations, isReceiving, policy, received: 0 });
      return true;
    } catch (error) {
      this.#reportOpenError(error as Error & { code?: string });
      return false;
    }
  }

  #reportOpenError(error: Error & { code?: string }): void {
    if (error.name === 'TargetRefused') return this.#context.reportGeneratorError('target-refused', error.message);
    const { side, cause } = networkCause(error);
    if (side === 'target') this.#fail(cause, error.message);
    else this.#context.reportGeneratorError(cause, error.message);
  }

  async #resolveRemote({ to, rtcpTo }: CompiledStream): Promise<RemoteMedia | null> {
    const address = this.#render(to);
    const rtcp = rtcpTo === null ? null : this.#render(rtcpTo);
    if (address === undefined || rtcp === undefined) return null;
    const match = HOST_PORT.exec(address);
    const port = Number(match?.[3]);
    const rtcpPort = rtcp === null ? (this.#group.options.rtcpMux ? null : port + 1) : Number(HOST_PORT.exec(rtcp)?.[3]);
    if (match === null || port < 1 || port > 65_535 || !(rtcpPort === null || rtcpPort <= 65_535)) {
      this.#context.reportGeneratorError('bad-address', `${address}${rtcp === null ? '' : `, RTCP ${rtcp}`}: expected host:port`);
      return null;
    }
    this.#group.admitTarget(address);
    const addresses = preferFamily(await resolverOf(this.#group.clock).addressesOf(match[1] ?? (match[2] as string)), 4).toSorted();
    // The endpoints are spread by their index, so that all streams of one go to the same address.
    const host = addresses[this.#context.endpointIndex % addresses.length] as string;
    return { host, port, rtcpPort, ssrc: null };
  }

  /** Returns null without SRTP, and undefined after reporting a rendering error. */
  #renderKeys({ srtp }: CompiledStream): { send: SrtpKey; receive: SrtpKey } | null | undefined {
    if (srtp === null) return null;
    const send = this.#render(srtp.send);
    const receive = this.#render(srtp.receive);
    if (send === undefined || receive === undefined) return undefined;
    const toSrtpKey = (text: string): SrtpKey => ({ suite: 'AES_CM_128_HMAC_SHA1_80', keyAndSalt: Buffer.from(text, 'base64') });
    return { send: toSrtpKey(send), receive: toSrtpKey(receive) };
  }

  #render(template: Template): string | undefined {
    const text = template.render(this.#context.values);
    if (text === undefined) this.#context.reportGeneratorError('cannot-render', `a variable has no value in ${template.source}`);
    return text;
  }

  /** Checks for media timeouts until the session ends. Each silent stream is reported once, and the others continue. */
  async #watchForSilence(): Promise<void> {
    const { clock, options } = this.#group;
    const { signal } = this.#context;
    const silent = new Set<MediaStream>();
    let waitMs = options.firstPacketTimeout;
    while ((await clock.until(clock.nowMs() + waitMs, signal)) === 'due') {
      for (const entry of this.#streams) {
        const received = entry.stream.totals().packetsUsable;
        const isSilent = entry.isReceiving && received <= entry.received && !allowsSilence(entry.policy, received > 0);
        entry.received = received;
        if (isSilent) entry.stream.markLost();
        if (!isSilent || silent.has(entry.stream)) continue;
        silent.add(entry.stream);
        const hint = entry.port.describeDiscarded(clock.nowMs() - waitMs);
        this.#fail(received === 0 ? 'media-silent' : 'media-lost', describeSilence(waitMs, hint));
      }
      waitMs = options.idleTimeout;
    }
  }

  #fail(cause: string, example: string): void {
    this.#group.countFailure(cause);
    this.#context.fail(cause, example);
  }
}

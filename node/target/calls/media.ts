// The bridge's media hub. Incoming RTP is validated, counted, scanned for DTMF digits, and echoed, forwarded, switched or
// mixed. RTCP gets a report in response, so that the caller can measure the round-trip time, and a request for a keyframe
// is passed on to the video's sender. Packets from an address that no caller announced are counted as `stranger`.

import { read16, read32 } from '../../base/binary/big-endian.ts';
import { parseDtmf } from '../../protocols/media/codec/dtmf.ts';
import { isRtcp, RTP_BAD_VERSION, rtpPayloadStart } from '../../protocols/media/codec/rtp.ts';
import type { NetAddress, UdpNetwork } from '../../protocols/media/udp/udp.ts';
import { incrementCount } from '../counters.ts';
import { isMixerCodec } from '../mixer/codecs.ts';
import { bitsAt, RANDOM_STREAMS } from '../random.ts';
import { isMixed, type TargetService } from '../service.ts';
import { createImpairedRtpSender, type ImpairedRtpSender } from './impairment.ts';
import { MediaPorts, type PortPair, type RemotePair } from './media-ports.ts';
import { formatsOutOf, receiveEventDigit, type StreamOwner, type StreamPlan, TargetMediaStream } from './media-stream.ts';
import { MeetingMedia, payloadTypeFor } from './meeting-media.ts';
import { ownAudioPacket } from './own-audio.ts';
import { recordPacket } from './reception.ts';
import { keyframeRequestTo, readCompound, respondToRtcp } from './rtcp-response.ts';
import { startTones } from './tone-player.ts';
import { VideoRing } from './video-ring.ts';

/** Returns one digit per event, however many packets carry it (RFC 4733, 2.3). */
function readDigit(stream: TargetMediaStream, bytes: Uint8Array, headerBytes: number): string | undefined {
  const timestamp = read32(bytes, 4) >>> 0;
  if (bytes.length < headerBytes + 4 || stream.eventTimestamp === timestamp) return undefined;
  stream.eventTimestamp = timestamp;
  return parseDtmf(bytes.subarray(headerBytes))?.digit;
}

/** Returns the names of the incoming and the outgoing codec. A direction without an open channel has none. */
const codecsOf = (stream: TargetMediaStream): (string | undefined)[] =>
  [stream.plan.formats, formatsOutOf(stream)].map((formats) => formats.values().next().value?.name);

export class MediaHub {
  readonly #service: TargetService;
  readonly #network: UdpNetwork;
  readonly #sender: ImpairedRtpSender;
  readonly #stopTones: () => void;
  readonly #ports: MediaPorts<TargetMediaStream>;
  readonly #meetings = new Map<string, MeetingMedia>();
  #streamCount = 0;

  constructor(service: TargetService, network: UdpNetwork, host: string) {
    this.#service = service;
    this.#network = network;
    this.#sender = createImpairedRtpSender(service);
    this.#stopTones = startTones(service, this.#sender, () => this.#joinedStreams());
    const { sipPortsMax } = service.options;
    this.#ports = new MediaPorts({ network, host, portsMax: sipPortsMax, onPacket: (...packet) => this.#receive(...packet) });
  }

  /** Opens a stream, or returns null if no port is available. Rejects with the system error if a socket cannot be opened. */
  async open(plan: StreamPlan, owner: StreamOwner): Promise<TargetMediaStream | null> {
    const ssrc = bitsAt(this.#service.options.seed, RANDOM_STREAMS.ssrc, this.#streamCount++);
    const stream = new TargetMediaStream(owner, plan, this.#remoteOf(plan), ssrc);
    stream.pair = await this.#ports.allocate(stream, stream.remote);
    return stream.pair === null ? null : stream;
  }

  /** Applies a renegotiation. Returns false if another stream on the same port has the new address. */
  change(stream: TargetMediaStream, plan: StreamPlan): boolean {
    const to = this.#remoteOf(plan);
    if (stream.pair === null || to === null || !this.#ports.move(stream.pair, stream, stream.remote, to)) return false;
    const previousCodecs = codecsOf(stream);
    stream.plan = plan;
    stream.remote = to;
    if (codecsOf(stream).some((name, index) => name !== previousCodecs[index])) this.#leaveMixer(stream);
    this.#updateMixing(stream);
    return true;
  }

  join(stream: TargetMediaStream): void {
    stream.isJoined = true;
    const meeting = this.#meetings.getOrInsertComputed(
      stream.owner.meetingId,
      () => new MeetingMedia(this.#newRing(stream.owner.meetingId)),
    );
    meeting.streams.add(stream);
    if (stream.plan.kind === 'video') meeting.ring?.add(stream);
    this.#updateMixing(stream);
  }

  close(stream: TargetMediaStream): void {
    this.#leaveMixer(stream);
    const meeting = this.#meetings.get(stream.owner.meetingId);
    meeting?.leave(stream);
    if (meeting?.streams.size === 0) this.#meetings.delete(stream.owner.meetingId);
    if (stream.pair !== null) this.#ports.release(stream.pair, stream.remote);
    stream.pair = null;
  }

  /** Also closes the ports. */
  stop(): void {
    for (const stream of this.#joinedStreams()) this.#leaveMixer(stream);
    this.#stopTones();
    this.#sender.close();
    this.#ports.close();
  }

  #joinedStreams(): Iterable<TargetMediaStream> {
    return this.#meetings.values().flatMap(({ streams }) => streams);
  }

  #newRing(meetingId: string): VideoRing | null {
    if (!this.#service.meetings.byId.get(meetingId)?.switchesVideo) return null;
    return new VideoRing({ relay: this.#relay.bind(this), requestKeyframe: this.#requestKeyframe.bind(this) });
  }

  #receive(pair: PortPair<TargetMediaStream>, isRtcpPort: boolean, bytes: Uint8Array, from: NetAddress): void {
    const stream = (isRtcpPort ? pair.rtcpStreams : pair.rtpStreams).get(from.index);
    // Ports are shared by SIP and H.323, so all unknown sources are counted under SIP.
    if (stream === undefined) incrementCount(this.#service.counters.sip.rtp.rejected, 'stranger');
    else if (isRtcpPort || isRtcp(bytes[1] ?? 0)) this.#receiveRtcp(stream, isRtcpPort, bytes);
    else this.#receiveRtp(stream, bytes);
  }

  #receiveRtp(stream: TargetMediaStream, bytes: Uint8Array): void {
    const headerBytes = rtpPayloadStart(bytes, 0, bytes.length);
    if (headerBytes < 0) return this.#reject(stream, headerBytes === RTP_BAD_VERSION ? 'version' : 'truncated');
    const format = stream.plan.formats.get(bytes[1]! & 0x7f);
    if (format === undefined) return this.#reject(stream, 'payload-type');
    if (!stream.plan.receives) return this.#reject(stream, 'on-hold');
    stream.owner.stats.rtp.in += 1;
    const nowMs = this.#service.clock.nowMs();
    const sequence = read16(bytes, 2);
    recordPacket(stream.reception, read32(bytes, 8) >>> 0, sequence, read32(bytes, 4) >>> 0, nowMs * (format.clockRateHz / 1000));
    if (format.name === 'TELEPHONE-EVENT') {
      const digit = readDigit(stream, bytes, headerBytes);
      if (digit !== undefined) receiveEventDigit(stream.owner, digit);
    }
    if (!stream.isJoined) return;
    this.#updateMixing(stream);
    if (stream.mixerChannel === null) this.#route(stream, bytes, headerBytes, nowMs);
    else if (format.name !== 'TELEPHONE-EVENT') stream.mixerChannel.receive(bytes.subarray(headerBytes), read32(bytes, 4) >>> 0, nowMs);
  }

  /** Connects the stream to the mixer or disconnects it, because the setting may change during a call. */
  #updateMixing(stream: TargetMediaStream): void {
    const { meetingId } = stream.owner;
    if (stream.plan.kind !== 'audio' || !stream.isJoined || stream.pair === null) return;
    if (!isMixed(this.#service, meetingId)) return this.#leaveMixer(stream);
    if (stream.mixerChannel !== null) return;
    const [codecIn, codecOut] = codecsOf(stream);
    if (!isMixerCodec(codecIn) && !isMixerCodec(codecOut)) return;
    stream.mixerChannel = this.#service.mixer.join({
      meetingId,
      codecIn: isMixerCodec(codecIn) ? codecIn : null,
      codecOut: isMixerCodec(codecOut) ? codecOut : null,
      send: (payload, frameMs) => {
        if (stream.plan.sends && isMixed(this.#service, meetingId)) this.#sender.send(stream, ownAudioPacket(stream, payload, frameMs));
      },
    });
  }

  #leaveMixer(stream: TargetMediaStream): void {
    if (stream.mixerChannel !== null) this.#service.mixer.leave(stream.mixerChannel);
    stream.mixerChannel = null;
  }

  /** Switches, forwards or echoes a packet that is not mixed. */
  #route(stream: TargetMediaStream, bytes: Uint8Array, headerBytes: number, nowMs: number): void {
    const { sipMedia } = this.#service.settings;
    const ring = stream.plan.kind === 'video' && sipMedia !== 'none' ? this.#meetings.get(stream.owner.meetingId)?.ring : null;
    if (ring) return ring.forward(stream, bytes, headerBytes, nowMs);
    const isForOthers = stream.plan.kind === 'content' ? sipMedia !== 'none' : sipMedia === 'forward';
    if (isForOthers) this.#forward(stream, bytes, nowMs);
    else if (sipMedia === 'echo' || sipMedia === 'mix') this.#relay(stream, stream, bytes);
  }

  #forward(stream: TargetMediaStream, bytes: Uint8Array, nowMs: number): void {
    const meeting = this.#meetings.get(stream.owner.meetingId);
    if (meeting === undefined || !meeting.tryAcquireSpeakerSlot(stream, nowMs)) return;
    for (const receiver of meeting.streams) {
      if (receiver !== stream && receiver.plan.kind === stream.plan.kind) this.#relay(stream, receiver, bytes);
    }
  }

  #relay(sender: TargetMediaStream, receiver: TargetMediaStream, bytes: Uint8Array): void {
    if (!receiver.plan.sends) return;
    const markerAndType = bytes[1]!;
    const payloadType = payloadTypeFor(receiver, sender, markerAndType & 0x7f);
    if (payloadType === undefined) return;
    bytes[1] = (markerAndType & 0x80) | payloadType;
    this.#sender.send(receiver, bytes);
    bytes[1] = markerAndType;
  }

  #receiveRtcp(stream: TargetMediaStream, isRtcpPort: boolean, bytes: Uint8Array): void {
    const { pair, remote } = stream;
    if (pair === null || remote === null || isRtcpPort !== (remote.rtcp !== null)) return this.#reject(stream, 'rtcp-port');
    const compound = readCompound(bytes);
    if (compound === null) return this.#reject(stream, 'rtcp');
    stream.owner.stats.rtp.rtcpIn += 1;
    this.#sendRtcp(stream, respondToRtcp(stream, compound, this.#service.clock.nowMs()));
    const sender = compound.keyframeSsrc === undefined ? undefined : this.#senderOf(stream, compound.keyframeSsrc);
    if (sender !== undefined) this.#requestKeyframe(sender);
  }

  /** Returns the sender of the video that a viewer receives under this SSRC. */
  #senderOf(viewer: TargetMediaStream, ssrc: number): TargetMediaStream | undefined {
    const meeting = this.#meetings.get(viewer.owner.meetingId);
    if (ssrc === viewer.ssrc) return meeting?.ring?.sourceOf(viewer);
    if (ssrc === viewer.reception.ssrc) return viewer;
    return meeting?.speakers[viewer.plan.kind].find(({ stream }) => stream.reception.ssrc === ssrc)?.stream;
  }

  #requestKeyframe(sender: TargetMediaStream): void {
    this.#sendRtcp(sender, keyframeRequestTo(sender, this.#service.clock.nowMs()));
  }

  #sendRtcp({ pair, remote, owner }: TargetMediaStream, bytes: Uint8Array): void {
    if (pair === null || remote === null || bytes.length === 0) return;
    owner.stats.rtp.rtcpOut += 1;
    (remote.rtcp === null ? pair.rtp : pair.rtcp).send(bytes, remote.rtcp ?? remote.rtp);
  }

  #remoteOf({ remote }: StreamPlan): RemotePair | null {
    if (remote === null) return null;
    const { host: to, port, rtcpPort } = remote;
    return { rtp: this.#network.address(to, port), rtcp: rtcpPort === null ? null : this.#network.address(to, rtcpPort) };
  }

  #reject(stream: TargetMediaStream, kind: string): void {
    incrementCount(stream.owner.stats.rtp.rejected, kind);
  }
}

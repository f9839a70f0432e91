// Maps between H.245 and the media hub: the bridge's capabilities, and the stream parameters that follow from a call's
// logical channels. The bridge decodes nothing, so it accepts every codec that the stack supports.

import type { ChannelKind, H323LocalMedia, LocalStream, LogicalChannel } from '../../protocols/h323/control/types.ts';
import type { MediaStream, StreamFormat, StreamPlan } from '../calls/media-stream.ts';

export const BRIDGE_MEDIA_KINDS: readonly ChannelKind[] = ['audio', 'video', 'content'];

const AUDIO = { codecs: ['PCMU', 'PCMA', 'G722', 'G7221', 'opus'], bitsPerSecond: 64_000, ptimeMs: 20 };
const VIDEO = { codecs: ['H264', 'H263'], bitsPerSecond: 4_000_000 };

/** `host` is the local address that the caller reached. */
export function localMediaOf(streams: readonly MediaStream[], host: string): H323LocalMedia {
  const local = (kind: ChannelKind): LocalStream | null => {
    const pair = streams.find(({ plan }) => plan.kind === kind)?.pair;
    if (!pair) return null;
    return {
      ...(kind === 'audio' ? AUDIO : VIDEO),
      rtp: { host, port: pair.rtp.local.port },
      rtcp: { host, port: pair.rtcp.local.port },
    };
  };
  return { audio: local('audio'), video: local('video'), content: local('content'), hasTelephoneEvents: true };
}

function formatsOf(channel: LogicalChannel | undefined): Map<number, StreamFormat> {
  if (channel === undefined) return new Map();
  const { name, clockRateHz } = channel.codec;
  const formats = new Map([[channel.payloadType, { name: name.toUpperCase(), clockRateHz }]]);
  if (channel.dtmfPayloadType !== null) formats.set(channel.dtmfPayloadType, { name: 'TELEPHONE-EVENT', clockRateHz });
  return formats;
}

/** A stream whose channels are closed keeps `previousRemote`, so that it keeps its port. */
export function streamPlanOf(kind: ChannelKind, channels: readonly LogicalChannel[], before: StreamPlan['remote']): StreamPlan {
  const sent = channels.find((channel) => channel.kind === kind && channel.direction === 'send');
  const received = channels.find((channel) => channel.kind === kind && channel.direction === 'receive');
  const known = sent ?? received;
  return {
    kind,
    formats: formatsOf(received),
    formatsOut: formatsOf(sent),
    remote: known === undefined ? before : { ...known.rtp, rtcpPort: known.rtcp.port === known.rtp.port ? null : known.rtcp.port },
    sends: sent !== undefined,
    receives: received !== undefined,
  };
}

// Maps between H.245 and the media hub: the bridge's capabilities, and the stream parameters that follow from a call's
// logical channels. The bridge decodes nothing, so it accepts every codec that the stack supports.

import type { ChannelKind, H323LocalMedia, LocalStream, LogicalChannel } from '../../protocols/h323/control/types.ts';
import { formatsOf, type StreamPlan, type TargetMediaStream } from '../calls/media-stream.ts';

export const BRIDGE_MEDIA_KINDS: readonly ChannelKind[] = ['audio', 'video', 'content'];

const AUDIO = { codecs: ['PCMU', 'PCMA', 'G722', 'G7221', 'opus'], bitsPerSecond: 64_000, ptimeMs: 20 };
const VIDEO = { codecs: ['H264', 'H263'], bitsPerSecond: 4_000_000 };

/** `host` is the local address that the caller reached. */
export function localMediaOf(streams: readonly TargetMediaStream[], host: string): H323LocalMedia {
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

const formatsIn = (channel: LogicalChannel | undefined): StreamPlan['formats'] =>
  channel === undefined ? new Map() : formatsOf(channel.codec, channel.payloadType, channel.dtmfPayloadType);

/** A stream whose channels are closed keeps `previousRemote`, so that it keeps its port. */
export function streamPlanOf(kind: ChannelKind, channels: readonly LogicalChannel[], previousRemote: StreamPlan['remote']): StreamPlan {
  const sendChannel = channels.find((channel) => channel.kind === kind && channel.direction === 'send');
  const receiveChannel = channels.find((channel) => channel.kind === kind && channel.direction === 'receive');
  const activeChannel = sendChannel ?? receiveChannel;
  return {
    kind,
    formats: formatsIn(receiveChannel),
    formatsOut: formatsIn(sendChannel),
    remote:
      activeChannel === undefined
        ? previousRemote
        : { ...activeChannel.rtp, rtcpPort: activeChannel.rtcp.port === activeChannel.rtp.port ? null : activeChannel.rtcp.port },
    sends: sendChannel !== undefined,
    receives: receiveChannel !== undefined,
  };
}

// Pure helpers for LiveKit messages: track announcements, user data packets, and the mapping of m-lines to participants.

import type { SignalRequest, SignalResponse } from '@livekit/protocol';
import { orNull } from '../../../../base/results.ts';
import type { TraceDirection } from '../../../../base/trace/trace.ts';
import type { PublishProfile } from '../../../../protocols/webrtc/types.ts';
import type { DataEnvelope } from '../../data-messages.ts';
import { sdpAttributeValues } from '../../http-fields.ts';
import { visitTargetError } from '../../visit-error.ts';
import type * as definitions from './protocol.ts';

export type LivekitProtocol = typeof definitions;
export type LivekitRequest = NonNullable<NonNullable<ConstructorParameters<typeof SignalRequest>[0]>['message']>;
export type LivekitResponse = SignalResponse['message'];

export function parseLivekitResponse({ SignalResponse }: LivekitProtocol, data: Buffer): LivekitResponse {
  try {
    return SignalResponse.fromBinary(data).message;
  } catch (error) {
    throw visitTargetError('garbage', `invalid LiveKit message: ${(error as Error).message}`);
  }
}

/** Returns a message as JSON for the trace. A join response contains TURN credentials, which are masked only in this form. */
export function livekitTraceText({ SignalRequest, SignalResponse }: LivekitProtocol, data: Uint8Array, direction: TraceDirection): string {
  return orNull(() => (direction === 'sent' ? SignalRequest : SignalResponse).fromBinary(data).toJsonString()) ?? 'not a LiveKit message';
}

/** Builds the addTrack requests. The server matches them to the tracks in `offer` by ID. A single layer has the highest quality. */
export function addTrackRequestsOf(
  { TrackType, TrackSource, VideoLayer_Mode: Mode, VideoQuality }: LivekitProtocol,
  { audio, video }: PublishProfile,
  offer: string,
): LivekitRequest[] {
  const idOf = (kind: string): string =>
    sdpAttributeValues(offer, 'msid')
      .find((ids) => ids.endsWith(`-${kind}`))
      ?.split(' ')[1] ?? kind;
  const requests: LivekitRequest[] = [];
  if (audio !== null) {
    const value = {
      cid: idOf('audio'),
      name: 'microphone',
      type: TrackType.AUDIO,
      source: TrackSource.MICROPHONE,
      disableDtx: !audio.hasDtx,
      disableRed: true,
    };
    requests.push({ case: 'addTrack', value });
  }
  if (video !== null) {
    const cid = idOf('video');
    const layers = video.layers.map(({ height, width = (height * 16) / 9, rateBps }, index) => ({
      quality: video.layers.length === 1 ? VideoQuality.HIGH : index,
      height,
      width,
      bitrate: Math.round(rateBps),
    }));
    const { width, height } = layers.reduce((_, layer) => layer);
    // Without a mode, the server takes VP9 and AV1 for one SVC stream, and closes all simulcast streams but the first.
    const videoLayerMode = Mode.ONE_SPATIAL_LAYER_PER_STREAM;
    const simulcastCodecs = video.codecs.slice(0, 1).map((codec) => ({ cid, codec: codec.toLowerCase(), layers, videoLayerMode }));
    requests.push({
      case: 'addTrack',
      value: { cid, name: 'camera', type: TrackType.VIDEO, source: TrackSource.CAMERA, width, height, layers, simulcastCodecs },
    });
  }
  return requests;
}

/**
 * Maps each m-line to its participant and track. The stream ID has the form PARTICIPANT|TRACK, but in a room with
 * `sync_streams` its second part is a stream name, so the track ID comes from the second field of `msid` (RFC 8830).
 */
export const parseOfferParticipants = (offer: string): { mid: string; sid: string; trackSid: string | undefined }[] =>
  offer.split(/^m=/m).flatMap((section) => {
    const [mid] = sdpAttributeValues(section, 'mid');
    const [, sid, trackSid] = /msid:(\w+)(?:.* (TR_\w+))?/.exec(section) ?? [];
    return mid === undefined || sid === undefined ? [] : [{ mid, sid, trackSid }];
  });

export const livekitEnvelopeOf = ({ DataPacket }: LivekitProtocol): DataEnvelope => ({
  wrap: (text) => new DataPacket({ value: { case: 'user', value: { payload: Buffer.from(text) } } }).toBinary(),
  unwrap(message) {
    const content = orNull(() => DataPacket.fromBinary(Buffer.from(message)).value);
    return content?.case === 'user' ? Buffer.from(content.value.payload).toString() : null;
  },
});

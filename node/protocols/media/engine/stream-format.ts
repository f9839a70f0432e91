// Derives the RTP format of a stream of the packet engine from its parameters.

import type { G711Law } from '../codec/g711.ts';
import { type PacketScript, scriptPacketsPerSecond } from '../packet-script.ts';
import { STAMP_INTERVAL_MS } from '../send-stamp.ts';
import type { MediaStreamInit } from './engine-types.ts';

/** Returns all payload types that the stream accepts. */
export const payloadTypesOf = ({ receive, dtmfPayloadType }: MediaStreamInit): number[] =>
  (receive?.payloadTypes ?? []).concat(dtmfPayloadType ?? [], receive?.dtmfPayloadType ?? []);

export const clockRateOf = ({ script, receive }: MediaStreamInit): number => script?.clockRateHz ?? receive?.clockRateHz ?? 8000;

/** Returns the codec in which digits are sent as tones, if there are no telephone-events. */
export const toneCodecOf = ({ script, dtmfPayloadType }: MediaStreamInit): G711Law | undefined =>
  dtmfPayloadType === null && (script?.codec === 'PCMU' || script?.codec === 'PCMA') ? script.codec : undefined;

/** A video clip has filler only where a stamp is due, so none of it is skipped. */
export const packetsBetweenStamps = (script: PacketScript, intervalMs = STAMP_INTERVAL_MS): number =>
  script.isClip && script.kind === 'video' ? 0 : (scriptPacketsPerSecond(script) * intervalMs) / 1000 - 1;

// Derives the RTP format of a stream of the packet engine from its parameters.

import type { G711Law } from '../codec/g711.ts';
import type { MediaStreamInit } from './engine-types.ts';

/** Returns all payload types that the stream accepts. */
export const payloadTypesOf = ({ receive, dtmfPayloadType }: MediaStreamInit): number[] =>
  (receive?.payloadTypes ?? []).concat(dtmfPayloadType ?? []);

export const clockRateOf = ({ script, receive }: MediaStreamInit): number => script?.clockRateHz ?? receive?.clockRateHz ?? 8000;

/** Returns the codec in which digits are sent as tones, if there are no telephone-events. */
export const toneCodecOf = ({ script, dtmfPayloadType }: MediaStreamInit): G711Law | undefined =>
  dtmfPayloadType === null && (script?.codec === 'PCMU' || script?.codec === 'PCMA') ? script.codec : undefined;

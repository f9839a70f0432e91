// What terminal and gatekeeper do alike with any RAS message: find its number and tokens, tell an answer from a request,
// sign it, and say that it was not understood (H.225.0, 7.17).

import { chosen, encodePer } from '../per/codec.ts';
import type { CryptoH323Token } from './h225-common.ts';
import type { Signer } from './h235-auth.ts';
import { RasMessage } from './ras.ts';

/** Of a message that is sent back as not understood: more would not fit a packet. */
const ECHO_BYTES_MAX = 1_024;
/** A unit of BandWidth is 100 bit/s of both directions together. */
const UNIT_BITS_EACH_WAY = 50;

export interface RasReason {
  readonly securityError?: object;
}

/** A message that the table leaves opaque has none of these. */
export interface CommonFields {
  readonly requestSeqNum?: number;
  readonly endpointIdentifier?: string;
  readonly cryptoTokens?: readonly CryptoH323Token[];
  readonly rejectReason?: RasReason;
}

export const commonFields = (message: RasMessage): CommonFields => Object.values(message)[0] as CommonFields;

/** Answers are never answered, or two peers might go on for ever. */
export const isAnswer = (message: RasMessage): boolean => /(Confirm|Reject|Response|InProgress|Ack|Nak)$/.test(chosen(message));

export const reasonName = (reason: RasReason): string => chosen(reason.securityError ?? reason);

export const bandwidthUnits = (bitsPerSecond: number): number => Math.min(0xffff_ffff, Math.ceil(bitsPerSecond / UNIT_BITS_EACH_WAY));
export const bitsEachWay = (units: number): number => units * UNIT_BITS_EACH_WAY;

export function encodeRas(message: RasMessage, signer: Signer | null): Uint8Array {
  if (signer === null) return encodePer(RasMessage, message);
  const bytes = encodePer(RasMessage, { [chosen(message)]: { ...commonFields(message), cryptoTokens: signer.tokens() } });
  signer.seal(bytes);
  return bytes;
}

export function notUnderstood(message: RasMessage, bytes: Uint8Array): RasMessage {
  const requestSeqNum = commonFields(message).requestSeqNum ?? 1;
  return { unknownMessageResponse: { requestSeqNum, messageNotUnderstood: bytes.subarray(0, ECHO_BYTES_MAX) } };
}

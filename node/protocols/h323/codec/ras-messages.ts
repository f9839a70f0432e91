// RAS helpers for both terminals and gatekeepers: reading the sequence number and tokens, distinguishing responses from
// requests, signing, and building an unknownMessageResponse (H.225.0, 7.17).

import type { CryptoH323Token } from './h225-common.ts';
import type { H235Signer } from './h235-auth.ts';
import { choiceName, encodePer } from './per/codec.ts';
import { RasMessage } from './ras.ts';

/** Maximum bytes echoed in an unknownMessageResponse. More would not fit in a packet. */
const ECHO_BYTES_MAX = 1_024;
/** A BandWidth unit is 100 bit/s, summed over both directions. */
const UNIT_BITS_EACH_WAY = 50;

export interface RasReason {
  readonly securityError?: object;
}

/** An opaque message has none of these fields. */
export interface RasCommonFields {
  readonly requestSeqNum?: number;
  readonly endpointIdentifier?: string;
  readonly cryptoTokens?: readonly CryptoH323Token[];
  readonly rejectReason?: RasReason;
}

export const rasCommonFields = (message: RasMessage): RasCommonFields => Object.values(message)[0] as RasCommonFields;

/** A response must never get a response, or two peers could loop forever. */
export const isRasResponse = (message: RasMessage): boolean => /(Confirm|Reject|Response|InProgress|Ack|Nak)$/.test(choiceName(message));

export const reasonName = (reason: RasReason): string => choiceName(reason.securityError ?? reason);

export const bandwidthUnits = (bitsPerSecond: number): number => Math.min(0xffff_ffff, Math.ceil(bitsPerSecond / UNIT_BITS_EACH_WAY));
export const bitsEachWay = (units: number): number => units * UNIT_BITS_EACH_WAY;

export function encodeRas(message: RasMessage, signer: H235Signer | null): Uint8Array {
  if (signer === null) return encodePer(RasMessage, message);
  const bytes = encodePer(RasMessage, { [choiceName(message)]: { ...rasCommonFields(message), cryptoTokens: signer.nextTokens() } });
  signer.sign(bytes);
  return bytes;
}

export function unknownMessageResponseFor(message: RasMessage, bytes: Uint8Array): RasMessage {
  const requestSeqNum = rasCommonFields(message).requestSeqNum ?? 1;
  return { unknownMessageResponse: { requestSeqNum, messageNotUnderstood: bytes.subarray(0, ECHO_BYTES_MAX) } };
}

// Creates a LiveKit access token: a JSON Web Token (RFC 7519), signed with the API secret, that admits one identity to
// one room.

import { createHmac } from 'node:crypto';

interface Grant {
  readonly apiKey: string;
  readonly apiSecret: string;
  readonly identity: string;
  readonly room: string;
  readonly canSubscribe: boolean;
}

/** The token is used once, immediately. The long validity allows for clock skew. */
const VALIDITY_S = 3_600;

const encodeSegment = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export function createAccessToken({ apiKey, apiSecret, identity, room, canSubscribe }: Grant, wallMs: number): string {
  const claims = { iss: apiKey, sub: identity, exp: Math.floor(wallMs / 1000) + VALIDITY_S, video: { roomJoin: true, room, canSubscribe } };
  const signingInput = `${encodeSegment({ alg: 'HS256', typ: 'JWT' })}.${encodeSegment(claims)}`;
  return `${signingInput}.${createHmac('sha256', apiSecret).update(signingInput).digest('base64url')}`;
}

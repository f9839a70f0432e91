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
const VALID_S = 3_600;

const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export function accessToken({ apiKey, apiSecret, identity, room, canSubscribe }: Grant, wallMs: number): string {
  const claims = { iss: apiKey, sub: identity, exp: Math.floor(wallMs / 1000) + VALID_S, video: { roomJoin: true, room, canSubscribe } };
  const signed = `${part({ alg: 'HS256', typ: 'JWT' })}.${part(claims)}`;
  return `${signed}.${createHmac('sha256', apiSecret).update(signed).digest('base64url')}`;
}

// Parses and builds the parts of WHIP and WHEP other than full descriptions: ICE servers in Link headers (RFC 9725,
// 4.6; RFC 8288), and credentials and candidates in SDP fragments (RFC 8840). The functions are pure and accept any
// input.

import type { IceServer } from '../../protocols/webrtc/link/types.ts';
import type { TrickleCandidate } from './trickle.ts';

const LINK_CHARACTERS_MAX = 8_192;
/** Matches a link's target or one of its parameters. */
const LINK_TOKEN = /<([^<>]*)>|;\s*([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^;,\s]*))/g;

export function parseIceServerLinks(field: string | readonly string[] = ''): IceServer[] {
  const links: { url: string; parameters: Map<string, string> }[] = [];
  for (const [, url, name = '', quoted, bare = ''] of String(field).slice(0, LINK_CHARACTERS_MAX).matchAll(LINK_TOKEN)) {
    if (url !== undefined) links.push({ url, parameters: new Map() });
    else links.at(-1)?.parameters.set(name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? bare);
  }
  return links
    .filter(({ url, parameters }) => parameters.get('rel') === 'ice-server' && /^(stun|turns?):/.test(url))
    .map(({ url, parameters }) => ({ url, username: parameters.get('username'), credential: parameters.get('credential') }));
}

const linesStartingWith = (sdp: string, prefix: string): string[] => sdp.split(/\r?\n/).filter((line) => line.startsWith(prefix));

export const sdpAttributeValues = (sdp: string, attribute: string): string[] =>
  linesStartingWith(sdp, `a=${attribute}:`).map((line) => line.slice(attribute.length + 3));

/** Builds an SDP fragment with the BUNDLE group, ICE credentials and candidates of a local description. */
export function sdpFragmentOf(sdp: string): string {
  const head = ['a=group:BUNDLE', 'm=', 'a=mid:', 'a=ice-ufrag:', 'a=ice-pwd:'].flatMap((prefix) =>
    linesStartingWith(sdp, prefix).slice(0, 1),
  );
  return [...new Set([...head, ...linesStartingWith(sdp, 'a=candidate:'), ...linesStartingWith(sdp, 'a=end-of-candidates')]), ''].join(
    '\r\n',
  );
}

export const candidateLines = (candidates: readonly TrickleCandidate[]): string =>
  candidates.map(({ line }) => `a=${line ?? 'end-of-candidates'}\r\n`).join('');

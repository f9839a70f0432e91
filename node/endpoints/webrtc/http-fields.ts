// What WHIP and WHEP say beside whole descriptions: ICE servers in Link fields (RFC 9725, 4.6; RFC 8288), and credentials
// and candidates in fragments of SDP (RFC 8840). Pure, and takes any text.

import type { IceServer } from '../../webrtc/link/types.ts';
import type { Candidate } from './trickle.ts';

const LINK_CHARACTERS_MAX = 8_192;
/** A link's target, or one of its parameters. */
const PIECE = /<([^<>]*)>|;\s*([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^;,\s]*))/g;

export function iceServersIn(field: string | readonly string[] = ''): IceServer[] {
  const links: { url: string; parameters: Map<string, string> }[] = [];
  for (const [, url, name = '', quoted, bare = ''] of String(field).slice(0, LINK_CHARACTERS_MAX).matchAll(PIECE)) {
    if (url !== undefined) links.push({ url, parameters: new Map() });
    else links.at(-1)?.parameters.set(name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? bare);
  }
  return links
    .filter(({ url, parameters }) => parameters.get('rel') === 'ice-server' && /^(stun|turns?):/.test(url))
    .map(({ url, parameters }) => ({ url, username: parameters.get('username'), credential: parameters.get('credential') }));
}

const linesOf = (sdp: string, start: string): string[] => sdp.split(/\r?\n/).filter((line) => line.startsWith(start));

export const valuesOf = (sdp: string, attribute: string): string[] =>
  linesOf(sdp, `a=${attribute}:`).map((line) => line.slice(attribute.length + 3));

/** The bundle of our description, with its credentials and candidates. */
export function fragmentOf(sdp: string): string {
  const head = ['a=group:BUNDLE', 'm=', 'a=mid:', 'a=ice-ufrag:', 'a=ice-pwd:'].flatMap((start) => linesOf(sdp, start).slice(0, 1));
  return [...new Set([...head, ...linesOf(sdp, 'a=candidate:'), ...linesOf(sdp, 'a=end-of-candidates')]), ''].join('\r\n');
}

export const candidateLines = (candidates: readonly Candidate[]): string =>
  candidates.map(({ line }) => `a=${line ?? 'end-of-candidates'}\r\n`).join('');

// Lists the targets that a group may send to: the addresses in its options, and all ports of the signaling hosts, from
// which media usually comes.

import { addressText, hostPortOf } from '../../base/host-port.ts';
import { parseIceServerUrl } from '../../protocols/webrtc/link/candidate.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from './options.ts';

export function iceTargetOf(url: string): string {
  const server = parseIceServerUrl(url);
  return server === null ? url : addressText(server);
}

export function webrtcTargetsOf(options: WebrtcOptions): string[] {
  const { signaling, signalingOptions } = webrtcBehaviorOf(options);
  const { before, after, ice, proxy } = options;
  const urls = signaling.urls(signalingOptions);
  const media = urls.map((url) => hostPortOf(url)?.replace(/\d+$/, '*'));
  const all = [...urls, ...media, ...ice.servers.map(({ url }) => iceTargetOf(url)), ...[...before, ...after].map(({ url }) => url), proxy];
  return [...new Set(all.filter((target) => target !== undefined))];
}

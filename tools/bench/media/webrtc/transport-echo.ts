// The upper bound of `webrtc-density`: minimal participants (echo-participants.ts) on quilt-swarm's transport alone. What
// remains is SRTP in OpenSSL and batched system calls, which a participant with statistics and feedback also needs.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { readRtcDescription } from '../../../../node/protocols/media/sdp/sdp-webrtc.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';
import { createLinks } from '../../../../node/protocols/webrtc/link/links.ts';
import type { LinkListener, WebrtcLink } from '../../../../node/protocols/webrtc/link/types.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import { AUDIO, addStream, countEcho, joinAll, sendDue, TICK_MS, VIDEO } from './echo-participants.ts';

const ignore = (): void => {};
const raise = (error: unknown): never => {
  throw error;
};
const network = createUdpNetwork({ nowMs: monotonicNowMs });
const links = createLinks({ clock: createTimers({ nowMs: monotonicNowMs, onFired: ignore, onError: raise }), network });
const listener: LinkListener = {
  candidate: ignore,
  reached: ignore,
  secured: ignore,
  rtcp: ignore,
  rejected: ignore,
  channel: ignore,
  rtp: (bytes, start) => countEcho(bytes[start + 1]),
  failed: ({ detail }) => raise(new Error(detail)),
};

function sectionOf(link: WebrtcLink, mid: string, kind: typeof AUDIO, codec: string): string[] {
  const ssrc = addStream(kind, (packet) => {
    links.out.set(packet);
    link.sendRtp(packet.length);
  });
  const { ufrag, password, fingerprints, setup } = link.local;
  return [
    `m=${mid} 9 UDP/TLS/RTP/SAVPF ${kind.payloadType}`,
    'c=IN IP4 0.0.0.0',
    ...[`mid:${mid}`, 'sendrecv', 'rtcp-mux', `rtpmap:${kind.payloadType} ${codec}`, `ssrc:${ssrc} cname:bound`].map((line) => `a=${line}`),
    ...[`ice-ufrag:${ufrag}`, `ice-pwd:${password}`, 'ice-options:trickle', `setup:${setup}`].map((line) => `a=${line}`),
    ...fingerprints.map(({ algorithm, value }) => `a=fingerprint:${algorithm} ${value}`),
  ];
}

network.setReceiveDelay(TICK_MS);
network.addTask((nowMs) => {
  sendDue();
  return (Math.floor(nowMs / TICK_MS) + 1) * TICK_MS;
});
await joinAll(async (toward) => {
  const settings = { offered: null, iceServers: [], isRelayOnly: false, ports: 'shared', channels: null, timeoutMs: 10_000 } as const;
  const link = await links.open({ ...settings, toward, admitTarget: ignore, listener });
  const session = ['v=0', 'o=- 1 1 IN IP4 0.0.0.0', 's=-', 't=0 0', 'a=group:BUNDLE audio video'];
  const lines = [...session, ...sectionOf(link, 'audio', AUDIO, 'opus/48000/2'), ...sectionOf(link, 'video', VIDEO, 'VP8/90000')];
  return {
    offer: `${lines.join('\r\n')}\r\n`,
    setAnswer(sdp) {
      const answer = readRtcDescription(sdp);
      if ('cause' in answer) throw new Error(answer.detail);
      link.setRemote(answer.transport);
      for (const candidate of [...answer.candidates, null]) link.addCandidate(candidate);
    },
  };
});

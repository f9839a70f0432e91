// Tests which m-lines of a description share a transport, and that their media takes it.

import { expect, it } from 'vitest';
import { type RtcDescription, readRtcDescription } from '../../../../node/protocols/media/sdp/sdp-webrtc.ts';
import { PUBLISH_PROFILES } from '../../../../node/protocols/webrtc/profiles.ts';
import { createSimulatedLink } from '../../../support/webrtc/webrtc-simulated-link.ts';

const section = (kind: string, mid: number, ufrag: string): string[] => [
  `m=${kind} ${4000 + 2 * mid} UDP/TLS/RTP/SAVPF 96`,
  `a=mid:${mid}`,
  `a=ice-ufrag:${ufrag}`,
  'a=ice-pwd:pppppppppppppppppppppp',
  'a=fingerprint:sha-256 AA',
];

it.each([
  ['a=group:BUNDLE 0 1', 'other', undefined],
  ['a=group:BUNDLE 0', 'first', undefined],
  ['a=group:BUNDLE 0', 'other', 2],
  ['a=group:BUNDLE', 'other', 2],
  ['a=group:LS 0 1', 'first', 2],
])('with %s and the %s ufrag for video, the number of separate transports is %s', (group, ufrag, count) => {
  const text = ['v=0', group, ...section('audio', 0, 'first'), ...section('video', 1, ufrag)].join('\r\n');
  expect((readRtcDescription(text) as RtcDescription).bundles?.length).toBe(count);
});

const candidate = (port: number): string => `a=candidate:1 1 udp 1 127.0.0.1 ${port} typ host`;

it.each<[string, string[], string[], number[], number[][] | undefined]>([
  ['an m-line outside the group', ['0 1'], ['a', 'a', 'b'], [1, 1, 2], [[0, 1], [2]]],
  ['a first m-line outside the group', ['1 2'], ['a', 'b', 'b'], [1, 2, 2], [[0], [1, 2]]],
  ['two groups', ['0 2', '1'], ['a', 'b', 'a'], [1, 2, 1], [[0, 2], [1]]],
  ['one ufrag on two ports', ['0 1'], ['a', 'a', 'a'], [1, 1, 2], [[0, 1], [2]]],
  ['an m-line outside the group on its port', ['0 1'], ['a', 'a', 'a'], [1, 1, 1], undefined],
  ['an m-line outside the group without ICE', ['0 1'], ['a', 'a', ''], [1, 1, 2], undefined],
  ['a group of unknown mids on one port', ['audio video'], ['a', 'a', 'a'], [1, 1, 1], undefined],
])('finds the transports of a description with %s', (_, groups, ufrags, ports, expected) => {
  const sections = ufrags.flatMap((ufrag, mid) => [...section(mid === 0 ? 'audio' : 'video', mid, ufrag), candidate(ports[mid]!)]);
  const text = ['v=0', ...groups.map((mids) => `a=group:BUNDLE ${mids}`), ...sections].join('\r\n');
  const { bundles } = readRtcDescription(text) as RtcDescription;
  expect(bundles?.map(({ indexes, candidates }) => [indexes, candidates])).toEqual(
    expected?.map((indexes) => [indexes, [candidate(ports[indexes[0]!]!).slice(2)]]),
  );
});

/** The viewer offers one audio and two video m-lines, and the publisher sees only `mids` in the group. */
async function connectPartlyBundled(mids: string) {
  const link = createSimulatedLink(PUBLISH_PROFILES['camera-360p'], undefined, 0, {}, { receives: { audio: 1, video: 2 } });
  link.shape.canFork = true;
  const descriptions: string[] = [];
  await link.connect((sdp) => {
    descriptions.push(sdp);
    const withCandidates = sdp.replace(/a=mid:(\d)\r\n/g, (line, mid) => `${line}${candidate(mids.includes(mid) ? 1 : 2)}\r\n`);
    return withCandidates.replace('BUNDLE 0 1 2', `BUNDLE ${mids}`);
  });
  return { ...link, descriptions };
}

it.each(['1 2', '0 2'])('sends audio and video on their own transports if only the m-lines %s are bundled', async (mids) => {
  const { viewer, publisher, play, descriptions } = await connectPartlyBundled(mids);
  play(6_000);
  expect([viewer.details, publisher.details]).toEqual([[], []]);
  expect(publisher.payloadTypesByLink.map((types) => [...types])).toEqual([[111], [96]]);
  for (const mid of ['0', '1']) expect(viewer.peer.totals(mid).packetsReceived).toBeGreaterThan(100);
  for (const sdp of [descriptions[1], await viewer.peer.offer()]) expect(sdp?.match(/a=group:.*/g)).toEqual([`a=group:BUNDLE ${mids}`]);
});

it("is the generator's failure if the m-line outside the group was offered without candidates", async () => {
  const { viewer } = await connectPartlyBundled('0 1');
  expect(viewer.details).toEqual([expect.stringMatching(/^generator: .* several m-lines of one kind/)]);
});

// Records the windows of one real node that runs SIP, WebRTC and HTTP endpoints, and replays them with other numbers,
// times and claims. The rest of a window is encoded only once, so replaying is cheap.

import { join } from 'node:path';
import { decode, encode } from '@ipld/dag-cbor';
import type { WindowFrame } from '../../../../node/core/messages.ts';
import { RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { readWindowFile } from '../../../../node/runtime/statistics/window-file.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { decodeWindow } from '../../../../node/stats/window-codec.ts';
import { startTarget } from '../../../../node/target/target.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';

/** The counter whose total in the report shows whether every window was summed exactly once. */
export const CHECKED_METRIC = 'http_reqs';
const MEETINGS = 3;
const PER_MEETING = { phones: 6, people: 3, browsers: 10 } as const;
/** The first windows are still ramping up. */
const RAMP_WINDOWS = 3;

const THRESHOLDS = 'thresholds: { http_req_duration: p(95)<500, http_req_failed: rate<1% }';

function groups(sipPort: number, load: (perMeeting: number) => string, meeting: { uri: string; id: string; index: string }): string {
  return `groups:
  phones:
    type: sip
    ${load(PER_MEETING.phones)}
    behavior:
      server: sip:127.0.0.1:${sipPort}
      call: ${meeting.uri}
      joinedWhen: media
      media: { audio: { codec: PCMU }, video: video-150k }
  people:
    type: webrtc
    ${load(PER_MEETING.people)}
    behavior:
      publish: camera-360p
      custom:
        socket: { url: '\${targets.sfu}/sfu/room-${meeting.index}?name=\${endpoint.id}&others=4' }
        replies: [{ when: { json: $.type, equals: offer }, captures: { offer: $.sdp }, json: { type: answer, sdp: '\${sdp.answer}' } }]
  browsers:
    type: http
    ${load(PER_MEETING.browsers)}
    behavior:
      baseUrl: \${targets.api}
      think: 500ms
      requests:
        - { name: look up, url: '/api/meetings/${meeting.id}' }
        - { name: look again, url: '/api/meetings/${meeting.id}' }
        - { name: poll, url: '/api/meetings/${meeting.id}' }`;
}

/** Returns a scenario with the same groups for `nodes` nodes, without meetings to provision. No load is ever sent to its targets. */
export function replayedScenario(nodes: number, seconds: number): string {
  const load = (perMeeting: number): string =>
    `load: { endpoints: ${nodes * MEETINGS * perMeeting}, shape: [{ step: 100%, for: ${seconds}s }] }`;
  return `name: ingest
targets: { api: 'http://127.0.0.1:9', sfu: 'ws://127.0.0.1:9' }
${groups(9, load, { uri: 'sip:room@127.0.0.1:9', id: '1', index: '1' })}
${THRESHOLDS}
`;
}

interface RecordedWindow {
  /** The encoded series, errors and health. */
  readonly body: Uint8Array;
  readonly load: Window['load'];
  readonly checked: number;
}

export interface WindowRecording {
  readonly meanBytes: number;
  /** Deterministic, so that a sender needs no spool. `checked` is the window's sum of CHECKED_METRIC. */
  replay(sender: number, number: number, startMs: number, claims: readonly string[]): { frame: WindowFrame; checked: number };
}

function recordedOf(payload: Uint8Array): RecordedWindow[] {
  const window = decodeWindow(payload);
  if (!window.ok || window.value.load.filter(({ active }) => active > 0).length < Object.keys(PER_MEETING).length) return [];
  const body = Buffer.concat((decode(payload) as unknown[]).slice(4, 7).map((part) => encode(part)));
  const sums = window.value.series.map(({ metric, data }) => (metric === CHECKED_METRIC && data.kind === 'counter' ? data.sum : 0));
  return [{ body, load: window.value.load, checked: sums.reduce((sum, each) => sum + each, 0) }];
}

export async function recordWindows(harness: SwarmHarness, seconds: number): Promise<WindowRecording> {
  const target = await startTarget({ port: 0 });
  const load = (perMeeting: number): string =>
    `perMeeting: ${perMeeting}\n    stay: { uniform: [10s, 20s] }\n    load: { shape: [{ ramp: 100%, over: 2s }, { hold: ${seconds}s }] }`;
  const scenario = harness.writeScenario(`name: recorded
targets: { api: '${target.url}', sfu: '${target.wsUrl}' }
meetings:
  count: ${MEETINGS}
  provision: { method: POST, url: '\${targets.api}/api/meetings', json: { title: m }, expect: 201, captures: { id: $.id, sipUri: $.sipUri } }
${groups(target.sipPort ?? 0, load, { uri: `\${meeting.sipUri}`, id: `\${meeting.id}`, index: `\${meeting.index}` })}
`);
  const run = harness.start(['run', scenario, '--nodes', '1']);
  await run.ended;
  await target.stop();
  const stored = [...readWindowFile(join(harness.folder, 'runs/latest', RUN_FILES.windows))];
  const windows = stored.flatMap(({ frame }) => recordedOf(frame.payload)).slice(RAMP_WINDOWS, -1);
  if (windows.length === 0) throw new Error(`the recorded run has no window with load:\n${run.text()}`);
  return {
    meanBytes: windows.reduce((sum, { body }) => sum + body.length, 0) / windows.length,
    replay(sender, number, startMs, claims) {
      const { body, load, checked } = windows[(sender + number) % windows.length]!;
      const rows = load.map(({ group, owned, active }) => [group, owned, active, number === 1 ? active : 0, 0, 0, claims]);
      // A window is a CBOR list of eight items: version, number, start, duration, the three parts of the body, and the
      // load.
      const head = encode([1, number, startMs, 1000]).with(0, 0x88);
      return { frame: { number, payload: Buffer.concat([head, body, encode(rows)]) }, checked };
    },
  };
}

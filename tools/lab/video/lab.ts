// Starts the video bridges, and writes scenarios whose meetings find them in given states. The scenarios have no
// thresholds, so that only the built-in rules can fail them.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MARKED_CLIP } from '../../../node/protocols/media/clip/options.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { startJanus } from '../janus/janus.ts';
import { CONFBRIDGE_MODES, startConfBridge } from '../mixers/confbridge.ts';
import { startSipBridge } from '../sip-bridge/sip-bridge.ts';
import type { VideoState } from './states.ts';
import { startVideoRoomProxy } from './videoroom-proxy.ts';

export interface VideoLab {
  /** The first state gives the bridge, the codec, the size and the view of all. The scenario must be saved in `folder`. */
  scenario(states: readonly VideoState[], folder: string, settings?: RunSettings): Promise<object>;
  stop(): Promise<void>;
}

interface RunSettings {
  readonly seconds?: number;
  /** Further keys of `meetings.verify`. */
  readonly verify?: object;
}

type Groups = Record<string, object>;

const CALL_SECONDS = 30;

function sipGroups(port: number, { codec, size, mosaic, erasesStamps, view }: VideoState, behavior: object = {}): Groups {
  const file = mosaic || erasesStamps ? MARKED_CLIP : 'builtin';
  const video = view === undefined ? { codec } : { file, codec, height: 180 };
  const call = { server: `sip:127.0.0.1:${port}`, call: 'sip:${data.room}@127.0.0.1', media: { video } };
  return { phones: { type: 'sip', perMeeting: size, behavior: { ...call, ...behavior } } };
}

function videoRoomGroups(url: string): Groups {
  const janus = { url: `${url}/\${data.room}`, plugin: 'videoroom', room: '${data.room}' };
  const groupOf = (publish: object): object => ({ type: 'webrtc', perMeeting: 1, behavior: { janus, publish } });
  return {
    vp8: groupOf({ video: { file: MARKED_CLIP, codec: 'VP8', height: 180 } }),
    h264: groupOf({ video: { file: 'builtin', codec: 'H264', height: 180 } }),
    simulcast: groupOf({ profile: 'camera-720p-simulcast', video: { height: 360, rate: '500kbit' } }),
  };
}

function targetGroups({ sipPort, h323Port }: Target, state: VideoState): Groups {
  const behavior = { server: `h323:127.0.0.1:${h323Port}`, call: '${data.room}', media: { video: { codec: state.codec } } };
  return { ...sipGroups(sipPort as number, { ...state, size: 1 }), rooms: { type: 'h323', perMeeting: 1, behavior } };
}

async function createMeeting({ url }: Target): Promise<string> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ title: 'Video' }) };
  const response = await fetch(`${url}/api/meetings`, request);
  return ((await response.json()) as { id: string }).id;
}

export async function startVideoLab(): Promise<VideoLab> {
  const stops: (() => unknown)[] = [];
  /** Each bridge starts when a scenario first needs it. */
  function lazily<Part extends { stop(): unknown }>(start: () => Promise<Part>): () => Promise<Part> {
    let started: Promise<Part> | undefined;
    return () => {
      started ??= start().then((part) => {
        stops.push(() => part.stop());
        return part;
      });
      return started;
    };
  }
  const janus = lazily(() => startJanus({ hasTcp: true }));
  const proxy = lazily(async () => startVideoRoomProxy(await janus()));
  const confBridge = lazily(startConfBridge);
  const sipBridge = lazily(startSipBridge);
  const target = lazily(() => startTarget({ h323Port: 0, sipMedia: 'forward' }));
  let lastRoom = 3_000;

  /** Returns what each meeting of the state dials. */
  async function openRooms(state: VideoState): Promise<(string | number)[]> {
    const room = ++lastRoom;
    const rooms = state.isLeaking ? [room, ++lastRoom] : [room];
    if (state.bridge === 'test target') return [await createMeeting(await target())];
    if (state.bridge === 'ConfBridge') return rooms.map(() => `${CONFBRIDGE_MODES.videoOfTalker.prefix}${room}`);
    if (state.bridge === 'VideoRoom') await (await proxy()).addRoom(room, state);
    else for (const [index, each] of rooms.entries()) (await sipBridge()).addRoom(each, { ...state, leakingRoom: rooms[1 - index] });
    return rooms;
  }

  async function groupsOf(state: VideoState): Promise<Groups> {
    if (state.bridge === 'test target') return targetGroups(await target(), state);
    if (state.bridge === 'ConfBridge') return sipGroups((await confBridge()).sipPort, state, { turns: { every: '4s' } });
    if (state.bridge === 'VideoRoom') return videoRoomGroups((await proxy()).url);
    return sipGroups((await sipBridge()).port, state);
  }

  const scenario: VideoLab['scenario'] = async (states, folder, { seconds = CALL_SECONDS, verify } = {}) => {
    const first = states[0] as VideoState;
    const rooms = (await Promise.all(states.map(openRooms))).flat();
    const file = `rooms-${rooms[0]}.csv`;
    writeFileSync(join(folder, file), ['room', ...rooms].join('\n'));
    const membership = { data: 'rooms', load: { shape: [{ ramp: '100%', over: '1s' }, { hold: `${seconds}s` }] } };
    const groups = Object.entries(await groupsOf(first)).map(([name, group]) => [name, { ...group, ...membership }]);
    const media = first.bridge === 'VideoRoom' && (await janus());
    return {
      name: 'video',
      ...(media && { targets: { janus: `${media.host}:*`, relay: `${media.localAddress}:*` } }),
      meetings: { count: rooms.length, verify: { video: first.view, ...verify } },
      data: { rooms: { file } },
      groups: Object.fromEntries(groups),
    };
  };
  return { scenario, stop: async () => void (await Promise.all(stops.map((stop) => stop()))) };
}

// Tests how the h323 endpoint type interprets scenario options and the channels that a peer opens.

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type { ValidationEnvironment } from '../../../../node/api/endpoint.ts';
import { streamsForChannels } from '../../../../node/endpoints/h323/channels.ts';
import { h323StreamsOf } from '../../../../node/endpoints/h323/compile.ts';
import { parseCallee } from '../../../../node/endpoints/h323/dial-string.ts';
import { endpointType } from '../../../../node/endpoints/h323/index.ts';
import { h323VideoSchema, optionsSchema } from '../../../../node/endpoints/h323/options.ts';
import type { LogicalChannel } from '../../../../node/protocols/h323/control/types.ts';
import { scriptBitsPerSecond } from '../../../../node/protocols/media/packet-script.ts';
import { SendStamps } from '../../../../node/protocols/media/send-stamp.ts';
import { createScriptSelector, loadScripts } from '../../../../node/protocols/media/stream-scripts.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { needs } from '../../../support/prerequisites.ts';

const optionsOf = (overrides: object = {}) => optionsSchema.parse({ server: 'h323:127.0.0.1', call: '1', ...overrides });

it.each([
  ['8000', 'digits 8000', null],
  ['+49 (171) 123-4567', 'digits 491711234567', null],
  ['h323:Board room', 'name Board room', null],
  ['room@example.com', 'email room@example.com', null],
  ['h323:room@example.com', 'url h323:room@example.com', null],
  ['h323:8000@Bridge.test', 'digits 8000', { host: '10.0.0.1', port: 1730 }],
  ['h323:a@[::1]:99', 'name a', { host: '::1', port: 99 }],
  ['h323:10.0.0.2', '', { host: '10.0.0.2', port: 1720 }],
  ['10.0.0.2##0800#12', 'digits 0800#12', { host: '10.0.0.2', port: 1720 }],
  ['h323:bridge.test##Board room', 'name Board room', { host: '10.0.0.1', port: 1730 }],
  ['12##34', 'digits 12##34', null],
  ['a@2001:DB8:0::01', 'name a', { host: '2001:db8::1', port: 1720 }],
])('parses the callee %s', (text, alias, address) => {
  const callee = parseCallee(text, { host: 'bridge.test', port: 1730 }, '10.0.0.1');
  expect([callee?.to.map((each) => `${each.kind} ${each.text}`).join(), callee?.address]).toEqual([alias, address]);
});

it.each([
  ['server', { server: 'sip:bridge.test' }],
  ['register.gatekeeper', { register: { gatekeeper: 'a:70000' } }],
  ['call', { call: 'sip:1@bridge.test' }],
  ['call', { call: undefined }],
  ['call', { call: '1@10.0.0.2:99999' }],
  ['from', { from: ['a', ' '] }],
  ['auth', { auth: { password: 'x' } }],
  ['do', { do: [{ content: '1s' }] }],
  ['bandwidth', { bandwidth: 768 }],
  ['media.audio.packetTime', { media: { audio: { codec: 'G7221', packetTime: '30ms' } } }],
])('reports an invalid %s before the run', (key, overrides) => {
  expect(endpointType.check?.(optionsOf(overrides), {} as ValidationEnvironment)).toMatchObject([{ key }]);
});

it.each([
  [{ server: 'h323:a:2719', register: {} }, ['a:1720', 'a:2719']],
  [{ server: 'h323:a:1720', register: {} }, ['a:1720', 'a:1719']],
  [{ server: 'h323:a:1730', register: { gatekeeper: 'b' } }, ['a:1730', 'b:1719']],
  [{ server: '[0:0:0:0:0:0:0:1]', call: '1@10.0.0.2' }, ['[::1]:1720', '10.0.0.2:1720']],
])('%j has the targets %j', (overrides, expected) => {
  expect(endpointType.targets(optionsOf(overrides)).filter((target) => !target.endsWith('*'))).toEqual(expected);
});

it('reports its socket count to the planner, and warns that bandwidth does not limit media', () => {
  const waiting = { call: undefined, register: {}, bandwidth: '128k', media: { video: 'video-150k' } };
  const all = [{}, { tunnelling: false }, waiting].map(optionsOf);
  expect(all.map((options) => endpointType.connections?.(options).each)).toEqual([1, 2, 7]);
  expect(all.map((options) => endpointType.warnings?.(options, {}, NO_FILES).length)).toEqual([0, 0, 1]);
});

const channel = (
  kind: LogicalChannel['kind'],
  direction: LogicalChannel['direction'],
  name: string,
  payloadType: number,
): LogicalChannel => ({
  kind,
  direction,
  codec: { name, clockRateHz: 8000 },
  payloadType,
  ptimeMs: 240,
  dtmfPayloadType: null,
  rtp: { host: '127.0.0.1', port: 4000 },
  rtcp: { host: '127.0.0.1', port: 4001 },
});

it('a stream follows its two channels, and only a content stream closes with them', () => {
  const options = optionsOf();
  const sendChannel = channel('audio', 'send', 'PCMA', 8);
  const receiveChannel = channel('audio', 'receive', 'G722', 9);
  const first = streamsForChannels([sendChannel], [], options);
  expect(first).toMatchObject([{ isSending: true, isReceiving: true, ptimeMs: null }]);
  const all = streamsForChannels([sendChannel, receiveChannel, channel('content', 'send', 'H264', 97)], first, options);
  expect(all).toMatchObject([
    { sendPayloadType: 8, receivePayloadTypes: [9], incoming: { codec: { name: 'G722' } } },
    { kind: 'content', isSending: true, isReceiving: false },
  ]);
  expect(streamsForChannels([receiveChannel], all, options)).toMatchObject([{ sendPayloadType: 8, isSending: false, isReceiving: true }]);
  expect(streamsForChannels([], all, options)).toMatchObject([{ kind: 'audio', isSending: false, isReceiving: true }]);
});

it("a receive-only stream follows a sender's new address, but not a guessed port", () => {
  const options = optionsOf();
  const at = (port: number) => ({ host: '127.0.0.1', port });
  const receiveChannel = channel('audio', 'receive', 'PCMA', 8);
  const both = streamsForChannels([{ ...receiveChannel, direction: 'send', rtp: at(3000) }, receiveChannel], [], options);
  expect(streamsForChannels([receiveChannel], both, options)).toMatchObject([{ remote: { port: 3000, rtcpPort: 4001 } }]);
  expect(streamsForChannels([{ ...receiveChannel, rtp: at(5000), rtcp: at(5001) }], both, options)).toMatchObject([
    { remote: { port: 5000 } },
  ]);
});

it('G.722.1 and H.263 packets match their bitrate', () => {
  const noFile = () => new Uint8Array();
  const audio = createScriptSelector({ codec: 'G7221', packetTime: 20 }, noFile)('G7221', null)!;
  expect([audio.cycleTicks, audio.packets[0]?.payload.length]).toEqual([320, 80]);
  const video = createScriptSelector(h323VideoSchema.parse({ accept: ['H263'] }), noFile)('H263', null)!;
  expect(scriptBitsPerSecond(video) / 150_000).toBeCloseTo(1, 2);
  expect([...video.packets[0]!.payload.subarray(0, 9)]).toEqual([0, 0x60, 0, 0, 0, 0, 0x80, 2, 0x0c]);
});

const h264Of = (video: unknown) => loadScripts(h323StreamsOf(optionsOf({ media: { video } })).video || 'video-150k', '.')('H264', null)!;
const videoSettings = [
  { bitrate: 150_000, framesPerSecond: 15, keyframeEvery: '2s' },
  { bitrate: 250_000, framesPerSecond: 1, keyframeEvery: '2s' },
  { bitrate: 384_000, framesPerSecond: 10, keyframeEvery: '300ms' },
  { bitrate: 2_000_000, framesPerSecond: 30, keyframeEvery: '100ms' },
];

it.each(videoSettings)('H.264 with %j matches its bitrate and uses single NAL units', (video) => {
  const script = h264Of(video);
  expect(scriptBitsPerSecond(script) / video.bitrate).toBeCloseTo(1, 2);
  expect(script.packets.filter(({ payload }) => (payload[0]! & 0x1f) > 23 || payload.length > 1200)).toEqual([]);
});

const ffmpeg = needs('ffmpeg');

it.skipIf(ffmpeg.isMissing)(ffmpeg.title('ffmpeg decodes the H.264 into distinct frames, with send times in its filler'), () => {
  const packets = videoSettings.flatMap((video) => h264Of(video).packets);
  const stamps = new SendStamps('run', 0);
  const stamped = packets.filter(({ hasFiller }) => hasFiller);
  for (const [index, { payload }] of stamped.entries()) stamps.write(payload, payload.length, index);
  expect(stamped.length).toBeGreaterThan(0);
  const input = Buffer.concat(packets.flatMap(({ payload }) => [Buffer.of(0, 0, 0, 1), payload]));
  const command = '-v error -err_detect explode -threads 1 -f h264 -i - -fps_mode passthrough -f framemd5 -';
  const { stdout, stderr } = spawnSync('ffmpeg', command.split(' '), { input, encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(new Set(stdout.match(/\w{32}$/gm)).size).toBe(packets.filter(({ marker }) => marker).length);
});

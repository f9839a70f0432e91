// Tests the `webrtc` endpoint type against a real Janus, whose admin API reports what it received, and against
// janus-whep-server.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Server } from 'node:http';
import { createRequire, registerHooks } from 'node:module';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { MOUNTPOINT, ROOM } from '../../../tools/lab/janus/configuration.ts';
import { type Janus, startJanus } from '../../../tools/lab/janus/janus.ts';
import { hasWhepServer, WHEP_SERVER_MANIFEST } from '../../../tools/lab/janus/whep-server.ts';
import { needsVethPair } from '../../support/faults/network-namespace.ts';
import { needsInstalled } from '../../support/prerequisites.ts';
import { behaviorFromManual, startParticipants } from '../../support/webrtc/webrtc-participants.ts';

interface HandleInfo {
  readonly plugin_specific: { readonly id?: number; readonly muted?: boolean };
  readonly webrtc: { readonly media: Record<string, { type: string; ssrc: object; stats: { in: Record<string, number> } }> };
}

const need = needsVethPair('janus');
const whepServer = needsInstalled('janus-whep-server', hasWhepServer());
const LOW_BITRATE = { audio: { dtx: false }, video: { rate: '160kbit', frameRate: 20, adaptive: false } };

describe.skipIf(need.isMissing)(need.title('against Janus'), () => {
  let janus: Janus;
  const janusBehavior = (plugin: string, room?: number) => ({ janus: { url: janus.url, plugin, room } });
  const mediaOfKind = async (kind: string) =>
    Object.values((await janus.handles<HandleInfo>())[0]?.webrtc.media ?? {}).find(({ type }) => type === kind);

  beforeAll(async () => {
    janus = await startJanus();
  });
  beforeEach(() => expect.poll(async () => (await janus.handles()).length).toBe(0));
  afterAll(() => janus.stop());

  it('EchoTest receives every packet that is counted as sent', async () => {
    const participants = await startParticipants({ ...janusBehavior('echotest'), publish: LOW_BITRATE });
    await participants.waitUntil('several seconds of audio are echoed', () => participants.sum('packets_received:audio') >= 150);
    for (const kind of ['audio', 'video']) {
      const before = participants.sum(`packets_sent:${kind}`);
      const received = (await mediaOfKind(kind))?.stats.in.packets;
      // A packet may be in flight, and the first ones may have arrived before Janus had its keys.
      expect(received).toBeGreaterThanOrEqual(before - 4);
      expect(received).toBeLessThanOrEqual(participants.sum(`packets_sent:${kind}`));
    }
    expect(participants.sum('packets_sent:video') / participants.sum('packets_sent:audio')).toBeCloseTo(20 / 50, 1);
    await participants.leaveCleanly();
  });

  it.each(['VP8', 'VP9', 'H264', 'AV1'])('EchoTest echoes %s', async (codec) => {
    const participants = await startParticipants({ ...janusBehavior('echotest'), publish: { video: { codec } } });
    await participants.waitForSamples('first_key_frame');
    await participants.leaveCleanly();
  });

  it.each([
    ['echotest', undefined, 'G722'],
    ['audiobridge', ROOM, 'PCMU'],
  ])('%s accepts a participant without Opus', async (plugin, room, codec) => {
    const participants = await startParticipants({ ...janusBehavior(plugin, room), publish: { profile: 'audio', audio: { codec } } });
    await participants.waitForSamples('first_packet');
    await participants.leaveCleanly();
  });

  it.each([
    ['echotest', undefined, 'data_rtt'],
    ['videoroom', ROOM, 'data_delivery'],
  ])('%s carries data channel messages alongside media', async (plugin, room, metric) => {
    const participants = await startParticipants({ ...janusBehavior(plugin, room), publish: 'audio', data: { rate: 20 } }, 2);
    await participants.waitForSamples(metric, 10);
    await participants.waitForSamples('first_packet', 2);
    await participants.leaveCleanly();
  });

  it('AudioBridge mutes and unmutes a participant that has steps', async () => {
    const steps = { do: [{ talk: '500ms' }, { mute: '500ms' }], repeat: true };
    const participants = await startParticipants({ janus: { ...janusBehavior('audiobridge', ROOM).janus, ...steps } });
    await participants.waitForSamples('first_packet');
    const isMuted = async () => (await janus.handles<HandleInfo>())[0]?.plugin_specific.muted;
    for (const expected of [true, false]) await expect.poll(isMuted, { timeout: 15_000 }).toBe(expected);
    await participants.leaveCleanly();
  });

  it('VideoRoom: a listener receives the messages of a publisher that joins later', async () => {
    const room = janusBehavior('videoroom', ROOM);
    const speaker = await startParticipants({ ...room, publish: 'audio', subscribe: 0 }, 1, 'speaker');
    const listener = await startParticipants({ ...room, publish: 'viewer', data: { rate: 0 } }, 1, 'listener');
    await listener.waitUntilJoined();
    const writer = await startParticipants({ ...room, publish: 'audio', subscribe: 0, data: { rate: 20 } }, 1, 'writer');
    await listener.waitForSamples('data_delivery', 5);
    for (const each of [listener, writer, speaker]) await each.leaveCleanly();
  });

  it('VideoRoom sends each viewer the layer that it requests', async () => {
    const room = janusBehavior('videoroom', ROOM);
    const camera = await startParticipants({ ...room, publish: { profile: 'camera-720p-simulcast', video: { adaptive: false } } });
    await camera.waitUntilJoined();
    await expect.poll(async () => (await mediaOfKind('video'))?.ssrc).toHaveProperty('ssrc-peer-sim-2');
    const viewerChecks = Object.entries({ low: 180, medium: 360, high: 720 }).map(async ([layer, height]) => {
      const viewer = await startParticipants({ ...room, publish: 'viewer', subscribe: { layer } }, 1, layer);
      await viewer.waitUntil(`${height}p video arrives`, () => viewer.values('frame_height').at(-1) === height);
      await viewer.leaveCleanly();
    });
    await Promise.all(viewerChecks);
    await camera.leaveCleanly();
  });

  it('VideoRoom: participants that join concurrently all see each other, and a viewer switches feeds when a publisher leaves', async () => {
    const room = janusBehavior('videoroom', ROOM);
    const viewer = await startParticipants({ ...room, publish: 'viewer', subscribe: 1 }, 1, 'viewer');
    const first = await startParticipants({ ...room, publish: LOW_BITRATE, subscribe: 0 }, 1, 'first');
    await viewer.waitForSamples('first_key_frame');
    const others = await startParticipants({ ...room, publish: LOW_BITRATE, subscribe: 9 }, 6);
    await others.waitForSamples('first_key_frame', 6 * 6);
    expect(viewer.values('first_key_frame')).toHaveLength(1);
    await first.leaveCleanly();
    await viewer.waitForSamples('first_key_frame', 2);
    await others.leaveCleanly();
    await viewer.leaveCleanly();
  });

  it.each(['videoroom', 'audiobridge'])('%s reports the active speaker, also across ICE restarts', async (plugin) => {
    const participants = await startParticipants(
      { ...janusBehavior(plugin, ROOM), publish: 'audio', turns: { every: '1s' }, ice: { restartEvery: '1500ms' } },
      2,
    );
    await participants.waitForSamples('speaker_switch', 3);
    await participants.waitUntil('ICE has restarted', () => participants.sum('paths') >= 2 * participants.sum('connections'));
    const before = participants.sum('packets_received');
    await participants.waitUntil('audio continues', () => participants.sum('packets_received') > before + 50);
    await participants.leaveCleanly();
  });

  it('AudioBridge sends its mix to a participant that only listens', async () => {
    const listener = await startParticipants({ ...janusBehavior('audiobridge', ROOM), publish: 'viewer' });
    await listener.waitForSamples('first_packet');
    expect((await mediaOfKind('audio'))?.stats.in.packets).toBe(0);
    await listener.leaveCleanly();
  });

  it.each([
    [1, ['sdp-refused']],
    [undefined, []],
  ])("VideoRoom's answer to a publisher sends nothing, which with subscribe: %s gives %j", async (subscribe, causes) => {
    const session = { transaction: 't', session_id: '${captured.session | json}' };
    const created = (name: string) => ({ until: { json: '$.data.id' }, captures: { [name]: '$.data.id' } });
    const body = { request: 'joinandconfigure', ptype: 'publisher', room: ROOM };
    const publish = { janus: 'message', handle_id: '${captured.handle | json}', body, jsep: { type: 'offer', sdp: '${sdp.offer}' } };
    const steps = [
      { json: { janus: 'create', transaction: 't' }, ...created('session') },
      { json: { janus: 'attach', plugin: 'janus.plugin.videoroom', ...session }, ...created('handle') },
      { json: { ...publish, ...session }, until: { json: '$.jsep' }, captures: { answer: '$.jsep.sdp' } },
    ];
    const socket = { url: janus.url, subprotocols: ['janus-protocol'] };
    const participants = await startParticipants({ custom: { socket, steps }, publish: 'audio', subscribe });
    await expect.poll(participants.joined, { timeout: 20_000 }).toBe(1);
    expect([...new Set(participants.causes())]).toEqual(causes);
  });

  it('Streaming plays a mountpoint', async () => {
    const source = createSocket('udp4');
    const packet = Buffer.from('806f00000000000000000001f8fffe', 'hex');
    const sendTimer = setInterval(() => {
      packet.writeUInt16BE(packet.readUInt16BE(2) + 1, 2);
      packet.writeUInt32BE(packet.readUInt16BE(2) * 960, 4);
      source.send(Buffer.from(packet), MOUNTPOINT.audioPort, janus.host);
    }, 20);
    onTestFinished(() => {
      clearInterval(sendTimer);
      source.close();
    });
    const participants = await startParticipants({
      ...janusBehavior('streaming', MOUNTPOINT.id),
      subscribe: { only: 'audio' },
      ice: { restartEvery: '1s' },
    });
    await participants.waitUntilJoined();
    await participants.waitUntil('ICE has restarted', () => participants.sum('paths') >= 2);
    await participants.leaveCleanly();
  });

  it.skipIf(whepServer.isMissing)(whepServer.title('janus-whep-server lets viewers watch a publisher'), async () => {
    const camera = await startParticipants({ ...janusBehavior('videoroom', ROOM), publish: LOW_BITRATE }, 1, 'camera');
    await camera.waitUntil('the publisher is sending', () => camera.sum('packets_sent') > 20);
    const require = createRequire(WHEP_SERVER_MANIFEST);
    // Its Janus client loads a native addon for Unix sockets, which is not needed here and is not compiled.
    const hooks = registerHooks({
      resolve: (name, context, next) =>
        name === 'unix-dgram' ? { url: 'data:text/javascript,export let createSocket', shortCircuit: true } : next(name, context),
    });
    onTestFinished(() => hooks.deregister());
    const app = require('express')();
    // It calls this alias, which Node 26 has removed.
    app.response.writeHeader = app.response.writeHead;
    const whep = new (require('janus-whep-server').JanusWhepServer)({
      janus: { address: janus.url },
      rest: { app, basePath: '/whep' },
      debug: 'err',
    });
    await whep.start();
    const server: Server = app.listen(0, janus.localAddress);
    // Its destroy() leaves the connection open, which then reconnects forever.
    onTestFinished(() => whep.janus.connection.close().then(() => server.close()));
    await once(server, 'listening');
    const feed = (await janus.handles<HandleInfo>())[0]?.plugin_specific.id;
    const endpoint = whep.createEndpoint({ id: 'stage', plugin: 'videoroom', room: ROOM, feed, token: 'secret' });
    const url = `http://${janus.localAddress}:${(server.address() as AddressInfo).port}/whep/endpoint/stage`;
    const viewers = await startParticipants({ whep: { url, token: 'secret' }, ice: { trickle: true } }, 2, 'viewers', [`${janus.host}:*`]);
    await viewers.waitForSamples('first_key_frame', 2);
    await viewers.leaveCleanly();
    expect(endpoint.countSubscribers()).toBe(0);
    await camera.leaveCleanly();
  });

  it('reports a room that does not exist', async () => {
    const participants = await startParticipants(janusBehavior('videoroom', 99));
    await participants.ended();
    expect(participants.failures).toEqual(['janus-426: join: No such room (99)']);
  });

  it("works with a trickling Janus, also with the manual's custom signaling, and both are dropped when it stops", async () => {
    const other = await startJanus({ isTrickling: true });
    onTestFinished(other.stop);
    const participantGroups = [
      await startParticipants(
        { janus: { url: other.url, plugin: 'videoroom', room: ROOM }, publish: LOW_BITRATE, ice: { trickle: true } },
        2,
      ),
      await startParticipants(behaviorFromManual('janus.plugin.echotest', { rooms: other.url }), 2),
    ];
    for (const participants of participantGroups) await participants.waitForSamples('first_key_frame', 2);
    await other.stop();
    for (const participants of participantGroups) {
      await participants.ended();
      expect([participants.joined(), participants.causes()]).toEqual([0, ['closed-1006', 'closed-1006']]);
    }
  });
});

describe.skipIf(need.isMissing)(need.title('against Janus with ICE-TCP'), () => {
  it.each([
    ['in its description', false, { data: { rate: 20 } }],
    ['by trickle ICE', true, {}],
  ])('keeps each participant on its transport across ICE restarts, with candidates %s', async (_, isTrickling, extra) => {
    const janus = await startJanus({ hasTcp: true, isTrickling });
    onTestFinished(() => janus.stop());
    const ice = { transport: { udp: '50%', tcp: '50%' }, trickle: isTrickling, restartEvery: '300ms' };
    const participants = await startParticipants({ janus: { url: janus.url, plugin: 'echotest' }, publish: 'audio', ice, ...extra }, 2);
    for (const transport of ['udp', 'tcp']) {
      await participants.waitForSamples(`paths:${transport}`, 3);
      const before = participants.sum(`packets_received:${transport}`);
      await participants.waitUntil('audio continues', () => participants.sum(`packets_received:${transport}`) > before + 5);
    }
    if ('data' in extra) await participants.waitForSamples('data_rtt', 10);
    await participants.leaveCleanly();
    expect([participants.values('join_failed:udp'), participants.values('join_failed:tcp')]).toEqual([[0], [0]]);
  });
});

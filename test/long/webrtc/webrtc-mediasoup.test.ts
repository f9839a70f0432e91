// Runs the real mediasoup-client with its handler against a real mediasoup worker, which tools/lab/mediasoup/build.ts builds.

import { readFileSync } from 'node:fs';
import { describe, expect, it, type TestContext } from 'vitest';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { type MediasoupServerOptions, startMediasoupServer } from '../../../tools/lab/mediasoup/server.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, trendOf } from '../../support/swarm/worker-harness.ts';
import { ORTC_PRELUDE, ortcRunner } from '../../support/webrtc/ortc-harness.ts';

const mediasoup = needs('mediasoup-worker');
const workerPath = findExecutable('mediasoup-worker') ?? '';

/** One user consumes its own producers. What it asks the server for is the server's own view. */
const SCRIPT = `${ORTC_PRELUDE}
  async function join(user, call, sctp) {
    const socket = await user.websocket(user.vars.url + '/?roomId=' + user.index);
    let lastId = 0;
    const request = async (method, data = {}) => {
      const id = ++lastId;
      const response = (await socket.request({ request: true, id, method, data }, { response: true, id })).json();
      if (!response.ok) throw new Error(response.errorReason);
      return response.data;
    };
    const device = new Device({ handlerFactory: createHandlerFactory(call) });
    await device.load({ routerRtpCapabilities: await request('getRouterRtpCapabilities') });
    const sending = device.createSendTransport(await request('createWebRtcTransport', { sctp }));
    const receiving = device.createRecvTransport(await request('createWebRtcTransport', { sctp, consuming: true }));
    const events = [[sending, 'produce', 'produce'], [sending, 'producedata', 'produceData'], ...[sending, receiving].map((each) => [each, 'connect', 'connectWebRtcTransport'])];
    for (const [transport, event, method] of events)
      transport.on(event, (data, done, fail) => request(method, { transportId: transport.id, ...data }).then(done, fail));
    await request('join', { rtpCapabilities: device.rtpCapabilities });
    const consume = async ({ id }) => receiving.consume(await request('consume', { producerId: id }));
    return { request, device, sending, receiving, consume };
  }
  const cases = {
    async codecs(user, call) {
      const { request, device, sending, consume } = await join(user, call);
      for (const codec of device.sendRtpCapabilities.codecs.filter(({ mimeType }) => /^video.(?!rtx)/.test(mimeType))) {
        const producer = await sending.produce({ track: call.createTrack('video'), codec, encodings: /VP8|H264/.test(codec.mimeType) ? [{}, {}] : [{}] });
        const consumer = await consume(producer);
        // The first key frame must be complete, and it can have dozens of packets.
        await until(async () => (await count(consumer, 'packetsReceived'))[0] > 80);
        await until(async () => (await request('getStats', { id: producer.id })).length === producer.rtpParameters.encodings.length);
        saw(user, (await request('getStats', { id: producer.id })).map(({ mimeType, rid }) => mimeType + (rid ?? '')).sort().join(' '));
        consumer.close();
        await request('close', { id: producer.id });
        producer.close();
      }
    },
    async controls(user, call) {
      const { request, sending, receiving, consume } = await join(user, call);
      const audio = await sending.produce({ track: call.createTrack('audio') });
      const video = await sending.produce({ track: call.createTrack('video'), encodings: [{}, {}, {}] });
      const [heard, seen] = await Promise.all([consume(audio), consume(video)]);
      const layersSent = async () => {
        const before = await count(video, 'packetsSent');
        await flowing(heard);
        return (await count(video, 'packetsSent')).map((packets, index) => packets > before[index]).join();
      };
      await flowing(seen);
      await video.setMaxSpatialLayer(0);
      saw(user, 'lowest layer ' + (await layersSent()));
      video.pause();
      seen.pause();
      await request('pause', { id: video.id });
      saw(user, 'paused ' + (await layersSent()));
      await video.replaceTrack({ track: call.createTrack('video') });
      await request('resume', { id: video.id });
      video.resume();
      seen.resume();
      await flowing(seen);
      for (const transport of [sending, receiving]) await transport.restartIce({ iceParameters: await request('restartIce', { id: transport.id }) });
      await flowing(seen);
      saw(user, [sending.connectionState, receiving.connectionState]);
      await user.sleep('3s');
      for (const transport of [receiving, sending]) transport.close();
    },
    async data(user, call) {
      const { request, sending, receiving } = await join(user, call, true);
      const producer = await sending.produceData({ label: 'chat' });
      if (producer.readyState !== 'open') await new Promise((resolve) => producer.on('open', resolve));
      const consumer = await receiving.consumeData(await request('consumeData', { transportId: receiving.id, dataProducerId: producer.id }));
      await until(() => consumer.readyState === 'open');
      let message;
      consumer.on('message', (data) => (message = data));
      await until(() => (producer.send('hello'), message));
      saw(user, consumer.label + ' ' + message);
    },
  };
  export default (user) => cases[user.vars.case](user, user.webrtc('room'));
`;

const EXAMPLE = readFileSync(new URL('../../../scenarios/scripts/mediasoup.ts', import.meta.url), 'utf8');
const start = ortcRunner({ 'cases.js': SCRIPT, 'example.ts': EXAMPLE });

async function serve({ onTestFinished }: TestContext, options?: MediasoupServerOptions): Promise<string> {
  const server = await startMediasoupServer(workerPath, options);
  onTestFinished(server.close);
  return server.url;
}

async function runCase(context: TestContext, name: string, client: object = {}, options?: MediasoupServerOptions) {
  const url = await serve(context, options);
  const room = { type: 'webrtc', ortc: { server: url, dataChannels: name === 'data' }, ...client };
  const run = await start(context, { behavior: { file: 'cases.js', repeat: 1, clients: { room } } }, { case: name, url });
  await run.ended();
  expect(run.errors()).toEqual([]);
  return run;
}

async function startExample(context: TestContext, options?: MediasoupServerOptions) {
  const url = await serve(context, options);
  const room = { type: 'webrtc', ortc: { server: url }, publish: 'camera-720p-simulcast', timeout: '5s' };
  const load = { endpoints: 2, shape: [{ step: 2, for: '100s' }] };
  return start(context, { load, behavior: { file: 'example.ts', clients: { room } } }, { roomSize: '2' }, { service: url });
}

describe.skipIf(mediasoup.isMissing)(mediasoup.title('mediasoup'), { timeout: 60_000 }, () => {
  it('the users of the example receive each other in the largest layer', async (context) => {
    const run = await startExample(context);
    await expect.poll(() => trendOf(run.metric('webrtc_frame_height')).max, { timeout: 50_000 }).toBe(720);
    await run.drain();
    const delivered = ['audio-in', 'video-in', 'audio-out', 'video-out'].map((stream) => run.streams(stream, 'delivered'));
    expect([run.errors(), delivered]).toEqual([[], [2, 2, 2, 2]]);
  });

  it('consumers that the server never resumes are undelivered', async (context) => {
    const run = await startExample(context, { resumesConsumers: false });
    await expect.poll(() => run.errors().reduce((sum, { count }) => sum + count, 0), { timeout: 50_000 }).toBeGreaterThanOrEqual(4);
    await run.drain();
    expect([run.causes(), run.streams('audio-in', 'never'), run.streams('video-in', 'never')]).toEqual([['target no-media'], 2, 2]);
  });

  it('forwards each video codec', async (context) => {
    const run = await runCase(context, 'codecs');
    expect(run.saw()).toEqual(['video/AV1', 'video/H264r0 video/H264r1', 'video/VP8r0 video/VP8r1', 'video/VP9']);
    expect(trendOf(run.metric('webrtc_first_key_frame')).count).toBe(4);
  });

  it.for([
    ['a still image', {}, 'udp'],
    ['files over TCP', { publish: { profile: 'camera-720p-simulcast', video: { file: 'builtin' }, audio: { file: 'builtin' } } }, 'tcp'],
  ] as const)('pauses, resumes, limits the layers and restarts ICE with %s', async ([, client, protocol], context) => {
    const run = await runCase(context, 'controls', client, { protocol });
    expect(run.saw()).toEqual(['connected,connected', 'lowest layer true,false,false', 'paused false,false,false']);
    expect(['in', 'out'].flatMap((way) => ['never', 'stopped'].map((outcome) => run.streams(`video-${way}`, outcome)))).toEqual([
      0, 0, 0, 0,
    ]);
  });

  it('forwards data', async (context) => {
    const run = await runCase(context, 'data');
    expect(run.saw()).toEqual(['chat hello']);
    expect(counterOf(run.metric('webrtc_data_received'))).toBeGreaterThan(0);
  });
});

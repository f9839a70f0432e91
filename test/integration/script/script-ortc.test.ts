// Tests signaling in code without a server: a second transport of the same call is the peer, and the real mediasoup-client
// validates what its handler returns. test/long/webrtc/webrtc-mediasoup.test.ts uses a real mediasoup worker.

import { expect, it } from 'vitest';
import { startTarget } from '../../../node/target/target.ts';
import { counterOf, rateOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { ORTC_PRELUDE, ortcRunner } from '../../support/webrtc/ortc-harness.ts';

const SHARED = `${ORTC_PRELUDE}
  const OPUS = { codecs: [{ mimeType: 'audio/opus', payloadType: 100, clockRate: 48000, channels: 2 }] };
  async function connect(call) {
    const [one, two] = [call.createTransport(), call.createTransport()];
    const [first, second] = [await one.getLocalParameters(), await two.getLocalParameters()];
    await one.setRemoteParameters(second);
    await two.setRemoteParameters({ ...first, dtlsParameters: { ...first.dtlsParameters, role: 'client' } });
    await until(() => one.state === 'connected' && two.state === 'connected');
    return [one, two];
  }
`;

const SCRIPT = `${SHARED}
  const cases = {
    async device(user, call) {
      const device = new Device({ handlerFactory: createHandlerFactory(call) });
      await device.load({ routerRtpCapabilities: call.getCapabilities('receive') });
      const server = call.createTransport();
      const local = await server.getLocalParameters();
      const transport = device.createSendTransport({ id: 'a', ...local });
      transport.on('connectionstatechange', (state) => saw(user, state));
      const connected = new Promise((resolve) => transport.on('connect', (parameters, done) => { resolve(parameters); done(); }));
      transport.on('produce', ({ kind }, done) => done({ id: kind }));
      const audio = await transport.produce({ track: call.createTrack('audio'), codecOptions: { opusDtx: false } });
      const codec = device.rtpCapabilities.codecs.find(({ mimeType }) => mimeType === 'video/VP9');
      const video = await transport.produce({ track: call.createTrack('video'), codec, encodings: [{}, {}] });
      saw(user, 'role ' + (await connected).dtlsParameters.role);
      saw(user, 'usedtx ' + audio.rtpParameters.codecs[0].parameters.usedtx);
      saw(user, video.rtpParameters.codecs.map(({ mimeType }) => mimeType).join(' '));
      saw(user, video.rtpParameters.encodings.map(({ rid, ssrc, scalabilityMode }) => [rid, ssrc, scalabilityMode].join('/')).join(' '));
    },
    async tracks(user, call) {
      const [one, two] = await connect(call);
      const codecs = [{ mimeType: 'video/VP8', payloadType: 101, clockRate: 90000, rtcpFeedback: [{ type: 'nack', parameter: 'pli' }] }];
      const senders = [await one.send(call.createTrack('audio'), OPUS)];
      for (const source of ['video', 'screen']) senders.push(await one.send(call.createTrack(source), { codecs }));
      const receivers = await Promise.all(senders.map(({ parameters }, index) => two.receive(index === 0 ? 'audio' : 'video', parameters)));
      await Promise.all(receivers.map(flowing));
      const [heard] = await count(receivers[0], 'packetsReceived');
      receivers[0].pause();
      receivers[0].resume();
      saw(user, 'a pause keeps the count: ' + ((await count(receivers[0], 'packetsReceived'))[0] >= heard));
      const camera = call.createTrack('video');
      const clone = camera.clone();
      camera.stop();
      saw(user, [clone.readyState, ...Object.values(clone.getSettings())]);
      senders[1].replaceTrack(null);
      receivers[1].stop();
      const [before] = await count(senders[1], 'packetsSent');
      await flowing(receivers[0]);
      saw(user, 'sent without a track: ' + ((await count(senders[1], 'packetsSent'))[0] - before));
    },
    async silent(user, call) {
      const [one, two] = await connect(call);
      const sender = await one.send(call.createTrack('audio'), OPUS);
      await two.receive('audio', { ...OPUS, encodings: [{ ssrc: 7 }], rtcp: { cname: 'absent' } });
      (await two.receive('audio', { ...OPUS, encodings: [{ ssrc: 8 }], rtcp: { cname: 'paused' } })).pause();
      await flowing(await two.receive('audio', sender.parameters));
      await call.ended();
    },
    async mistakes(user, call) {
      const transport = call.createTransport();
      const local = await transport.getLocalParameters();
      for (const mistake of [
        () => transport.setRemoteParameters({ ...local, iceParameters: {} }),
        () => transport.send({ kind: 'audio' }, OPUS),
        () => transport.receive('audio', { codecs: [{ ...OPUS.codecs[0], mimeType: 'audio/ISAC' }] }),
        () => transport.createDataChannel({ id: 0 }),
      ]) saw(user, (await messageOf(mistake)).split(/[:,]/)[0]);
    },
    async unconnected(user, call) {
      const socket = await user.websocket(user.vars.signaling);
      // The other transport does not know this one, so it answers no connectivity check.
      await call.createTransport().setRemoteParameters(await call.createTransport().getLocalParameters());
      await messageOf(() => call.ended());
      await socket.close();
    },
    async unlisted(user, call) {
      const transport = call.createTransport();
      const local = await transport.getLocalParameters();
      await transport.setRemoteParameters({ ...local, iceCandidates: [{ ...local.iceCandidates[0], address: '127.0.0.2' }] });
      await until(() => transport.state === 'failed');
    },
  };
  export default (user) => cases[user.vars.case](user, user.webrtc('room'));
`;

const PLUGIN = `${SHARED}
  import { schema } from 'quilt-swarm/plugin';
  export const endpointType = {
    apiVersion: 1, type: 'loop', summary: 'calls itself', metrics: [],
    options: schema.object({ server: schema.string() }),
    targets: ({ server }) => [server],
    costMillicores: () => 1,
    clients: ({ server }) => ({ room: { type: 'webrtc', ortc: { server, dataChannels: true }, ice: { ports: 'own' } } }),
    prepare: async () => ({ close: async () => {}, create: (context) => ({ async run() {
      const call = context.webrtc('room');
      await new Device({ handlerFactory: createHandlerFactory(call) }).load({ routerRtpCapabilities: call.getCapabilities('receive') });
      const [one, two] = await connect(call);
      await flowing(await two.receive('audio', (await one.send(call.createTrack('audio'), OPUS)).parameters));
      const [near, far] = [await one.createDataChannel({ id: 5 }), await two.createDataChannel({ id: 5 })];
      await until(() => near.readyState === 'open' && far.readyState === 'open');
      near.send(Uint8Array.of(1, 2, 3));
      const { data } = await new Promise((resolve) => far.addEventListener('message', resolve));
      if (String(new Uint8Array(data)) !== '1,2,3') throw new Error('the message has changed');
      await call.hangUp();
      await one.getLocalParameters();
    } }) }),
  };
`;

const start = ortcRunner({ 'cases.js': SCRIPT, 'loop.js': PLUGIN });
const SERVER = '127.0.0.1:4443';
const script = (client: object = {}) => ({
  behavior: {
    file: 'cases.js',
    repeat: 1,
    clients: { room: { type: 'webrtc', ortc: { server: SERVER }, ice: { ports: 'own' }, ...client } },
  },
});

it('mediasoup-client accepts the parameters of its handler', async (context) => {
  const run = await start(context, script(), { case: 'device' });
  await run.ended();
  expect(run.saw()).toEqual(expect.arrayContaining(['connecting', 'role client', 'usedtx 0', 'video/VP9 video/rtx', 'r0//L1T3 r1//L1T3']));
});

it('a transport sends a microphone, a camera and a screen', async (context) => {
  const run = await start(context, script(), { case: 'tracks' });
  await run.ended();
  expect([run.causes(), run.saw()]).toEqual([[], ['a pause keeps the count: true', 'live,640,360,30', 'sent without a track: 0']]);
  expect(rateOf(run.metric('webrtc_join_failed'))).toMatchObject({ pass: 0, total: 1 });
});

it('a receiver without media is an error of the target, unless it is paused', async (context) => {
  const run = await start(context, script({ timeout: '2s' }), { case: 'silent' });
  await until('an error is reported', () => run.errors().length > 0);
  expect(run.causes()).toEqual(['target no-media']);
  expect(run.errors().map(({ example }) => example.replace(/ within \d+ s/, ''))).toEqual([
    'connected, but no audio from absent; if the server has paused it, as for a muted publisher, the script must pause its consumer too',
  ]);
});

it('the time of a call that never connects is undelivered, although its signaling socket is open', async (context) => {
  const target = await startTarget({ sip: 'off' });
  context.onTestFinished(async () => void (await target.stop()));
  const run = await start(context, script({ joinTimeout: '1s' }), { case: 'unconnected', signaling: target.wsUrl });
  await run.ended();
  const { pass: deliveredMs, total: expectedMs } = rateOf(run.metric('ep_delivered', { stream: 'connection' }));
  expect([run.causes(), run.streams('connection', 'never')]).toEqual([['target join-timeout'], 1]);
  expect(expectedMs - deliveredMs).toBeGreaterThan(500);
});

it('wrong arguments are named', async (context) => {
  const run = await start(context, script(), { case: 'mistakes' });
  await run.ended();
  expect(run.saw()).toEqual([
    'invalid transport parameters',
    'only a track from createTrack() can be sent',
    'the RTP parameters have audio/ISAC',
    'the client has no data channels',
  ]);
});

it('a candidate outside the targets is refused', async (context) => {
  const run = await start(context, script({ timeout: '300ms' }), { case: 'unlisted' });
  await run.ended();
  expect(run.errors()).toMatchObject([{ side: 'generator', example: expect.stringContaining('add "127.0.0.2:*" to `targets`') }]);
});

it('a plug-in sends media and data, and may be interrupted by the end of its call', async (context) => {
  const run = await start(context, { type: './loop.js', behavior: { server: SERVER } });
  await run.ended();
  expect([run.errors(), counterOf(run.metric('webrtc_data_received'))]).toEqual([[], 1]);
});

it('a group without code cannot have the signaling ortc', async (context) => {
  await expect(start(context, { type: 'webrtc', behavior: { ortc: { server: SERVER } } })).rejects.toThrow(
    'ortc needs code that drives it',
  );
});

// Tests SIP and H.323 callers against Asterisk, which declines rtcp-mux and comfort noise by default, and here also video,
// a codec, SRTP, telephone-events and H.239. It further reads PINs by each method, takes a delayed offer and forwards videos.

import { expect, it, onTestFinished } from 'vitest';
import { runAsterisk } from '../../../tools/lab/asterisk.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { needsAsterisk } from '../../support/peers/asterisk.ts';
import { rateOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';

const MODULES = [
  'res_sorcery_memory res_sorcery_astdb res_pjsip res_pjsip_session res_pjsip_pubsub res_pjsip_sdp_rtp chan_pjsip',
  'res_pjsip_endpoint_identifier_user res_pjsip_dtmf_info app_confbridge bridge_softmix app_read app_echo app_verbose',
];
/** The settings of Asterisk's endpoints, by the caller's user name. */
const USERS = {
  voice: ['allow=ulaw'],
  video: ['allow=ulaw,vp8', 'max_video_streams=8'],
  info: ['allow=ulaw', 'dtmf_mode=info'],
  inband: ['allow=ulaw', 'dtmf_mode=inband'],
};
const DIAL_PLAN = {
  echo: ['Answer()', 'Echo()'],
  room: ['Answer()', 'ConfBridge(1)'],
  // Digits that come during the wait are lost, so the second number needs a pause.
  pins: ['Answer()', 'Read(ROOM,,20,,1,20)', 'Wait(0.5)', 'Read(PIN,,20,,1,20)', 'Log(NOTICE,pin=${ROOM}-${PIN}.)', 'Echo()'],
};
const VIDEO = { video: 'video-150k' };
const POLL = { timeout: 40_000 };

const need = needsAsterisk();

it.skipIf(need.isMissing)(need.title('each declined item has a fallback or is reported'), { timeout: 90_000 }, async () => {
  const [sipPort, h323Port] = [await freePort(), await freePort()];
  const endpoints = Object.entries(USERS).flatMap(([user, settings]) => [`[${user}]`, 'type=endpoint', 'context=default', ...settings]);
  const files = {
    pjsip: ['[udp]', 'type=transport', 'protocol=udp', `bind=127.0.0.1:${sipPort}`, ...endpoints],
    confbridge: ['[default_bridge]', 'type=bridge', 'video_mode=sfu', '[default_user]', 'type=user', 'quiet=yes'],
    rtp: ['[general]', 'rtpstart=10000', 'rtpend=19999', 'rtcpinterval=1000'],
  };
  const asterisk = await runAsterisk({ modules: MODULES, dialPlan: DIAL_PLAN, h323: { port: h323Port }, files });
  onTestFinished(asterisk.stop);

  const loadOf = (count: number) => ({ endpoints: count, shape: [{ step: count, for: '2m' }] });
  const sip = (user: keyof typeof USERS, number: keyof typeof DIAL_PLAN, behavior: object, count = 1) => ({
    type: 'sip',
    load: loadOf(count),
    behavior: { server: `sip:127.0.0.1:${sipPort}`, from: `sip:${user}@127.0.0.1`, call: `sip:${number}@127.0.0.1`, ...behavior },
  });
  const pin = (room: number, dtmf?: string) => ({
    pin: { digits: `${room}#,4711#`, after: '2s' },
    media: { dtmf, firstPacketTimeout: '1m' },
  });
  const roomSystem = { call: 'echo', media: { ...VIDEO, content: 'video-150k' }, do: [{ content: '1s' }] };
  const groups = {
    codec: sip('voice', 'echo', { media: { audio: { codec: 'G722', accept: ['PCMU'] } } }),
    noise: sip('voice', 'echo', { media: { whenMuted: 'comfort-noise' }, do: [{ mute: '2m' }] }),
    delayed: sip('voice', 'echo', { delayedOffer: true }),
    video: sip('voice', 'echo', { media: VIDEO }),
    optional: { ...sip('voice', 'echo', { media: VIDEO }), streams: { 'video-in': 'optional' } },
    srtp: sip('voice', 'echo', { media: { srtp: 'sdes' } }),
    forwarded: sip('video', 'room', { media: VIDEO }, 2),
    events: sip('voice', 'pins', pin(1)),
    fallback: sip('info', 'pins', pin(2)),
    info: sip('voice', 'pins', pin(3, 'info')),
    inband: sip('inband', 'pins', pin(4, 'inband')),
    room: { type: 'h323', load: loadOf(1), behavior: { server: `h323:127.0.0.1:${h323Port}`, ...roomSystem } },
  };
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'offers', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  void harness.runAll();

  const deliveryOf = (group: string, stream: string) => rateOf(harness.metric('ep_delivered', { group, stream }));
  await expect
    .poll(
      () =>
        asterisk
          .output()
          .match(/(?<=pin=)[\d-]+/g)
          ?.sort(),
      POLL,
    )
    .toEqual(['1-4711', '2-4711', '3-4711', '4-4711']);
  for (const group of ['codec', 'noise', 'delayed', 'video', 'optional', 'forwarded', 'room'])
    for (const stream of ['audio-in', 'audio-out']) await expect.poll(() => deliveryOf(group, stream).pass, POLL).toBeGreaterThan(0);
  await expect.poll(() => deliveryOf('forwarded', 'video-in').pass, POLL).toBeGreaterThan(0);
  for (const group of ['video', 'room']) {
    await expect.poll(() => deliveryOf(group, 'video-in').total, POLL).toBeGreaterThan(0);
    expect(deliveryOf(group, 'video-in').pass).toBe(0);
  }
  const usesInfo = (group: string): boolean => rateOf(harness.metric('sip_request_failed', { group, method: 'INFO' })).total > 0;
  expect(Object.keys(groups).filter(usesInfo)).toEqual(['fallback', 'info']);
  const errors = harness.errors().map(({ group, cause }) => `${group} ${cause}`);
  expect(errors.sort()).toEqual(['room content-no-common-codec', 'room media-declined', 'srtp status-488', 'video media-declined']);
});

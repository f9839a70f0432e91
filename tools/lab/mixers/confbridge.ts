// Asterisk ConfBridge on loopback, for SIP (G.711, G.722 and Opus), H.323 and WebRTC callers. The first two digits of a number
// select a healthy or broken behavior, and the other digits are the room.

import { randomUUID } from 'node:crypto';
import { ASTERISK_IMAGE, type AsteriskProcess, runAsterisk } from '../asterisk.ts';
import { debianFolder } from '../boot/debian.ts';
import { freePort } from '../ports.ts';

export const CONFBRIDGE_PIN = '4711';
/** The account of all WebRTC callers. Asterisk recognizes it by the user in From. */
export const CONFBRIDGE_WEB_ACCOUNT = { user: 'web', password: 'web-password' } as const;
/** The first and last port, below those that `freePort` returns. */
export const CONFBRIDGE_RTP_PORTS = [12_000, 19_999] as const;

const join = (user = '', bridge = ''): string => `ConfBridge(\${EXTEN:2},${bridge},${user})`;
const delayed = (delayMs: number): string[] => [`Set(JITTERBUFFER(fixed)=${delayMs},5000)`, join()];
/** It takes about 12 s. */
const ANNOUNCEMENT = `Playback(${Array(4).fill('conf-onlyperson').join('&')})`;

export const CONFBRIDGE_MODES = {
  pin: { prefix: '10', steps: [join('pin')] },
  healthy: { prefix: '11', steps: [join()] },
  muted: { prefix: '12', steps: [join('muted')] },
  holdMusic: { prefix: '13', steps: [join('guest')] },
  sharedRoom: { prefix: '14', steps: ['ConfBridge(shared)'] },
  late2000: { prefix: '15', steps: delayed(2000) },
  alone: { prefix: '16', steps: ['ConfBridge(${UNIQUEID})'] },
  denoised: { prefix: '17', steps: [join('denoised')] },
  menu: { prefix: '19', steps: ['Read(PIN,conf-getpin,20,,1,5)', `GotoIf($["\${PIN}" != "${CONFBRIDGE_PIN}"]?3)`, join()] },
  videoOfTalker: { prefix: '20', steps: [join('', 'talker')] },
  videoForwarded: { prefix: '23', steps: [join('', 'sfu')] },
  videoOfFirst: { prefix: '21', steps: [join('marked', 'marked')] },
  defaults: { prefix: '22', steps: [join('loud')] },
  small: { prefix: '24', steps: [join('', 'small')] },
  deaf: { prefix: '25', steps: ['Set(MUTEAUDIO(out)=on)', join()] },
  late200: { prefix: '26', steps: delayed(200) },
  // The # after a PIN ends the first Echo.
  echo: { prefix: '27', steps: ['Echo()', 'Echo()'] },
  gsmTrunk: { prefix: '30', steps: ['Dial(PJSIP/11${EXTEN:2}@gsm)'] },
  gainControl: { prefix: '31', steps: ['Set(AGC(rx)=8000)', join()] },
  // VOLUME multiplies the samples by a positive number, and divides them by a negative one.
  quiet: { prefix: '32', steps: ['Set(VOLUME(RX)=-100)', join()] },
  overdriven: { prefix: '33', steps: ['Set(VOLUME(TX)=32)', join()] },
  announced: { prefix: '34', steps: [ANNOUNCEMENT, join()] },
  announcedMuted: { prefix: '35', steps: [ANNOUNCEMENT, join('muted')] },
} as const;

export type ConfBridgeMode = keyof typeof CONFBRIDGE_MODES;

/** An account that may read the events of calls from the Asterisk Manager Interface. */
export interface ManagerAccount {
  readonly port: number;
  readonly user: string;
  readonly secret: string;
}

export interface ConfBridge extends AsteriskProcess {
  readonly sipPort: number;
  readonly h323Port: number;
  /** For SIP over WebSocket. */
  readonly webSocketUrl: string;
  readonly manager: ManagerAccount;
}

const MODULES = [
  'res_sorcery_memory res_sorcery_astdb res_pjsip res_pjsip_session res_pjsip_pubsub res_pjsip_sdp_rtp chan_pjsip',
  'res_pjsip_endpoint_identifier_anonymous res_pjsip_dtmf_info res_format_attr_opus res_format_attr_h264 res_format_attr_vp8',
  'codec_g722 codec_gsm codec_opus_open_source codec_resample codec_speex format_gsm func_speex func_jitterbuffer func_channel',
  'res_http_websocket res_pjsip_transport_websocket res_srtp res_pjsip_registrar res_pjsip_authenticator_digest',
  'res_pjsip_endpoint_identifier_user',
  'app_confbridge bridge_softmix bridge_simple res_musiconhold app_read app_echo app_dial app_playback func_volume res_mutestream',
];
const VOICE = 'en_US_f_Allison';

const userProfile = (name: string, ...settings: string[]): string[] => [`[${name}]`, 'type=user', 'quiet=yes', ...settings];

const PROFILES = [
  ['[talker]', 'type=bridge', 'video_mode=follow_talker'],
  ['[sfu]', 'type=bridge', 'video_mode=sfu'],
  ['[marked]', 'type=bridge', 'video_mode=first_marked'],
  ['[small]', 'type=bridge', 'max_members=3'],
  // Asterisk's own defaults announce every member.
  ['[loud]', 'type=user'],
  userProfile('default_user'),
  userProfile('marked', 'marked=yes'),
  userProfile('pin', `pin=${CONFBRIDGE_PIN}`),
  userProfile('muted', 'startmuted=yes'),
  userProfile('guest', 'wait_marked=yes', 'music_on_hold_when_empty=yes'),
  userProfile('denoised', 'denoise=yes', 'dsp_drop_silence=yes'),
].flat();

const MEDIA_SETTINGS = ['direct_media=no', 'max_video_streams=8', 'media_address=127.0.0.1', 'bind_rtp_to_media_address=yes'];

const { user: WEB_USER, password: WEB_PASSWORD } = CONFBRIDGE_WEB_ACCOUNT;
const WEB_SECTIONS = [
  ['[ws]', 'type=transport', 'protocol=ws', 'bind=127.0.0.1'],
  [`[${WEB_USER}]`, 'type=aor', 'max_contacts=1000', 'minimum_expiration=1'],
  [`[${WEB_USER}]`, 'type=auth', `username=${WEB_USER}`, `password=${WEB_PASSWORD}`],
  [`[${WEB_USER}]`, 'type=endpoint', 'context=default', `aors=${WEB_USER}`, `auth=${WEB_USER}`, 'webrtc=yes'],
  ['allow=opus,ulaw,alaw,g722,vp8,h264', ...MEDIA_SETTINGS],
].flat();

/** `options` are lines for asterisk.conf. */
export async function startConfBridge(
  [firstRtpPort, lastRtpPort]: readonly [number, number] = CONFBRIDGE_RTP_PORTS,
  options: readonly string[] = [],
): Promise<ConfBridge> {
  const sipPort = await freePort();
  const h323Port = await freePort();
  const httpPort = await freePort();
  const manager = { port: await freePort(), user: 'events', secret: randomUUID() };
  const answer = [`Set(CHANNEL(language)=${VOICE})`, 'Answer()'];
  const asterisk = await runAsterisk({
    modules: MODULES,
    options,
    dialPlan: Object.fromEntries(Object.values(CONFBRIDGE_MODES).map(({ prefix, steps }) => [`_${prefix}X!`, [...answer, ...steps]])),
    h323: { port: h323Port },
    files: {
      confbridge: PROFILES,
      // The image has no music, so callers on hold hear its recorded announcements.
      musiconhold: ['[default]', 'mode=files', `directory=${debianFolder(ASTERISK_IMAGE)}/usr/share/asterisk/sounds/${VOICE}`],
      http: ['[general]', 'enabled=yes', 'bindaddr=127.0.0.1', `bindport=${httpPort}`, 'sessionlimit=1000'],
      manager: [
        ['[general]', 'enabled=yes', 'bindaddr=127.0.0.1', `port=${manager.port}`],
        [`[${manager.user}]`, `secret=${manager.secret}`, 'read=call'],
      ].flat(),
      rtp: ['[general]', `rtpstart=${firstRtpPort}`, `rtpend=${lastRtpPort}`],
      pjsip: [
        ['[udp]', 'type=transport', 'protocol=udp', `bind=127.0.0.1:${sipPort}`],
        ['[anonymous]', 'type=endpoint', 'context=default', 'allow=ulaw,alaw,g722,opus,vp8,h264', ...MEDIA_SETTINGS],
        ['[gsm]', 'type=aor', `contact=sip:127.0.0.1:${sipPort}`],
        ['[gsm]', 'type=endpoint', 'context=default', 'aors=gsm', 'from_user=gsm', 'allow=gsm', ...MEDIA_SETTINGS],
        WEB_SECTIONS,
      ].flat(),
    },
  });
  return { ...asterisk, sipPort, h323Port, manager, webSocketUrl: `ws://127.0.0.1:${httpPort}/ws` };
}

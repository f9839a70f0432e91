// The configuration files of the lab's Janus: four plugins, the WebSocket API and the admin API, without STUN, TURN or
// mDNS.

export const SOCKET_PORT = 8188;
export const ADMIN_PORT = 7088;
export const ADMIN_SECRET = 'lab';
/** Room ID in both VideoRoom and AudioBridge. */
export const ROOM = 1234;
/** The Streaming plugin's mountpoint. It relays plain RTP (Opus and VP8) that is sent to these ports. */
export const MOUNTPOINT = { id: 1, audioPort: 5002, videoPort: 5004 } as const;

const libraries = (names: string): string => names.replace(/\w+/g, 'libjanus_$&.so');
const AUDIO_LEVEL_SETTINGS = 'audiolevel_event = true; audio_active_packets = 10; audio_level_average = 50';

export interface JanusSettings {
  /** Janus sends its ICE candidates after its session descriptions. */
  readonly isTrickling?: boolean;
  /** Janus also offers passive TCP candidates, which it supports only as an ICE-lite agent. */
  readonly hasTcp?: boolean;
}

/** Returns the files by name. */
export const janusConfigFiles = (folder: string, { isTrickling = false, hasTcp = false }: JanusSettings): Record<string, string> => ({
  'janus.jcfg': `
general: { configs_folder = "${folder}"; debug_level = 4; admin_secret = "${ADMIN_SECRET}" }
media: { ipv6 = false; rtp_port_range = "32100-59999" }
nat: { full_trickle = ${isTrickling}; ice_tcp = ${hasTcp}; ice_lite = ${hasTcp}; ignore_mdns = true; ice_enforce_list = "cable" }
plugins: { disable = "${libraries('duktape,lua,nosip,recordplay,sip,textroom,videocall,voicemail')}" }
transports: { disable = "${libraries('mqtt,nanomsg,pfunix,rabbitmq')}" }
loggers: { disable = "${libraries('jsonlog')}" }
`,
  'janus.transport.http.jcfg': `
general: { json = "compact"; http = false }
admin: { admin_base_path = "/admin"; admin_http = true; admin_port = ${ADMIN_PORT} }
`,
  'janus.transport.websockets.jcfg': `general: { json = "compact"; ws = true; ws_port = ${SOCKET_PORT} }\n`,
  'janus.plugin.echotest.jcfg': 'general: { }\n',
  'janus.plugin.videoroom.jcfg': `room-${ROOM}: { publishers = 1000; videocodec = "vp8,h264,vp9,av1"; opus_dtx = true; ${AUDIO_LEVEL_SETTINGS} }\n`,
  'janus.plugin.audiobridge.jcfg': `room-${ROOM}: { sampling_rate = 16000; ${AUDIO_LEVEL_SETTINGS} }\n`,
  'janus.plugin.streaming.jcfg': `
lab: { type = "rtp"; id = ${MOUNTPOINT.id}; media = (
  { type = "audio"; mid = "a"; port = ${MOUNTPOINT.audioPort}; pt = 111; codec = "opus" },
  { type = "video"; mid = "v"; port = ${MOUNTPOINT.videoPort}; pt = 96; codec = "vp8" }
) }
`,
});

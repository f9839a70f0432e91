// The starter scenarios that `quilt-swarm new` writes. Each is complete and commented, with the most commonly changed
// settings near the top, and a test parses all of them. The starter for an endpoint type runs unchanged against the
// embedded target if that supports the protocol. The starter for an address runs against the service at that address.

import { quickParts, quote } from './quick.ts';
import { type QuickRequest, variablesSection } from './quick-request.ts';

export const STARTER_TYPES = ['http', 'websocket', 'hls', 'viewer', 'webrtc', 'sip', 'h323', 'rtp', 'sipp', 'exec'] as const;
export type StarterType = (typeof STARTER_TYPES)[number];

export const starterText = (name: string, type: StarterType): string => [header(name), BODIES[type], footer(thresholds[type])].join('\n');

/** A script that runs without a scenario file, against the embedded target. */
export const SCRIPT_STARTER = `// A quilt-swarm script. Try one user with \`quilt-swarm run FILE --once\`, and run the test with \`quilt-swarm run FILE\`.
// To start a test service for it: \`quilt-swarm target --port 8080\`. For your own service, add --target URL.

import { Counter, type Options, type User } from 'quilt-swarm/script';

export const options: Options = {
  // The user object sends load only to these addresses. URLs that start with / go to the first.
  targets: { api: 'http://127.0.0.1:8080' },
  // endpoints is the number of concurrent users across all machines; it is 100% in the shape.
  load: { endpoints: 20, shape: [{ ramp: '100%', over: '10s' }, { hold: '20s' }] },
  // The run passes only if every threshold is met.
  thresholds: { http_req_failed: 'rate<1%', http_req_duration: 'p(95)<500', checks: 'rate>99%', logins: 'count>0' },
};

const logins = new Counter('logins');

// One iteration. Each user repeats it until the load ends.
export default async function (user: User): Promise<void> {
  const name = \`user-\${user.index}\`;
  // user.state lasts from one iteration to the next.
  if (user.state.token === undefined) {
    const login = await user.fetch('/api/login', { name: 'log in', json: { user: name, password: 'secret' } });
    user.state.token = user.secret(login.json().token);
    logins.add(1);
  }
  const profile = await user.fetch('/api/me', { name: 'own profile', headers: { authorization: \`Bearer \${user.state.token}\` } });
  user.check(profile, { 'correct user': (response) => response.json().user === name });
  await user.sleep('500ms', '2s');
}
`;

const PIN_SUGGESTION = "# pin: { digits: '1234#', after: 2s }   # keys pressed after the answer";

/** Commented suggestions that follow the behavior, by endpoint type. */
const SUGGESTIONS: Readonly<Record<string, readonly string[]>> = {
  http: [
    '  # Each user repeats this list of requests. To log in and send the token with later requests:',
    '  # - { method: POST, url: /api/login, json: { user: ann, password: secret }, captures: { token: $.token } }',
    "  # - { url: /api/me, headers: { authorization: 'Bearer ${captured.token}' }, checks: [{ status: 200 }] }",
  ],
  websocket: [
    '# To send one message per second from each user and measure the time to its response:',
    "# send: { rate: 1, json: { id: '${message.id}', text: hello } }",
    '# roundTrip: { when: { json: $.text, equals: hello }, id: $.id }',
  ],
  hls: [
    '# To give some viewers a slow network:',
    '# networks: [{ percentage: 10%, down: 1.5Mbit, delay: 80ms }]',
    '# verify: true              # a sample of the viewers validates the segments',
  ],
  webrtc: ['  # token: secret', '# Media that comes from another address needs a line under targets, as media: 10.0.0.21:*'],
  sip: [PIN_SUGGESTION, '# auth: { user: alice, password: secret }', '# register: { expires: 10m }'],
  h323: [PIN_SUGGESTION, '# register: { gatekeeper: 10.0.0.10 }', '# media: { video: video-150k }'],
};

/** Verification is off at first, because the address may be an echo service or a menu, which would fail it. */
const CALL_MEETINGS = `
meetings:
  count: 1                     # for more rooms, put \${meeting.index} into the called number, and run with --meetings N
  verify: false                # in a conference room, set true; otherwise callers that never leave the PIN prompt pass too
`;

/** Returns a starter for the user's own service, with one request, connection or call that only needs a response. */
export function addressStarter(address: string, request: QuickRequest = {}): string {
  const { name, target, type, load, settings, behavior, thresholds, variables } = quickParts(address, { request });
  const isCall = type === 'sip' || type === 'h323';
  const groupLines = isCall ? ['meetings: round-robin', ...settings] : settings;
  return `# A quilt-swarm scenario. Check it with \`quilt-swarm validate\`, preview it with \`quilt-swarm plan\`, and run it with
# \`quilt-swarm run\`. For more users or a longer test: \`quilt-swarm run FILE --users 200 --for 10m\`

name: ${name}
${variablesSection(variables)}
# Load goes only to the targets listed here.
targets:
  service: ${target}
${isCall ? CALL_MEETINGS : ''}
groups:
  people:
    type: ${type}
    # endpoints is the number of concurrent virtual users across all machines; it is 100% in the shape.
    load: ${load}
${groupLines.map((line) => `    ${line}\n`).join('')}    behavior:
${[...behavior, ...(SUGGESTIONS[type] ?? [])].map((line) => `      ${line}`).join('\n')}

# The run passes only if every threshold is met. Syntax: metric{tag:value}: aggregation operator number
thresholds:
${thresholds.map((line) => `  ${line}`).join('\n')}
`;
}

/** Returns a starter for an existing room of Janus's VideoRoom plugin. `mediaHost` sends the media, if the address does not. */
export const janusStarter = (
  address: string,
  mediaHost?: string,
): string => `# Four participants join an existing Janus room, and must hear and see each other. Run it with \`quilt-swarm run\`.
# For the existing rooms 1000 to 1009, write room: '100\${meeting.index}', and run with --meetings 10.
# Each other address that sends media needs an entry under targets, as media: '10.0.0.21:*'.

name: janus-room
targets: { janus: ${quote(address)}${mediaHost === undefined ? '' : `, media: '${mediaHost}:*'`} }
meetings: { count: 1, verify: { video: all } }
groups:
  people:
    type: webrtc
    perMeeting: 4
    load: { shape: [{ ramp: 100%, over: 5s }, { hold: 25s }] }
    behavior: { janus: { url: '\${targets.janus}', plugin: videoroom, room: 1234 } }
thresholds: { webrtc_join_failed: rate<1%, meeting_heard: rate>95%, meeting_seen: rate>95% }
`;

const header = (
  name: string,
): string => `# A quilt-swarm scenario. Check it with \`quilt-swarm validate\`, preview it with \`quilt-swarm plan\`, and run it with
# \`quilt-swarm run\`. To start a test service for it: \`quilt-swarm target --port 8080\`.
# An endpoint is one virtual user. All load settings are totals across all nodes.

name: ${name}
description: Describe the purpose of this test

# Values that change from run to run: quilt-swarm run FILE -e target=http://10.0.0.5:8080
variables:
  target:
    default: http://127.0.0.1:8080
    description: Address of the service under test

# Load goes only to the targets listed here. Refer to one as \${targets.api}.
targets:
  api: \${vars.target}
`;

const VERIFY_LINE = '\n  verify: true                 # checks who hears whom, and how late; remove it for an echo service';

const meetingsSection = (
  saved: string,
  { isVerified = false } = {},
): string => `# Meetings are created before the load starts and deleted after it. Captured values are available as \${meeting.NAME}.
meetings:
  count: 4                     # for more meetings of the same size: quilt-swarm run FILE --meetings N${isVerified ? VERIFY_LINE : ''}
  provision:
    method: POST
    url: \${targets.api}/api/meetings
    json: { title: 'Meeting \${meeting.index}', passcode: '4711'${isVerified ? ', mix: true' : ''} }
    expect: 201
    captures: { ${saved} }
  teardown:
    method: DELETE
    url: \${targets.api}/api/meetings/\${meeting.id}

`;

const SHAPE = `shape:
        - { ramp: 100%, over: 10s }
        - { hold: 20s }
        - { ramp: 0, over: 5s }`;

const BODIES: Readonly<Record<StarterType, string>> = {
  http: `groups:
  visitors:
    type: http
    load:
      endpoints: 20            # concurrent users at 100%; for an arrival rate, use rate: 5 (per second) with stay: 30s
      shape:
        - { ramp: 100%, over: 10s }
        - { hold: 20s }
        # - { spike: 300%, over: 2s, for: 5s }
        # - { sawtooth: 100%, low: 20%, period: 10s, times: 3 }
        - { ramp: 0, over: 5s }
    behavior:                  # each user repeats these requests until it is stopped
      baseUrl: \${targets.api}
      cookies: true            # sends back the cookies that the server sets
      think: { uniform: [500ms, 2s] }
      requests:
        - name: log in
          method: POST
          url: /api/login
          json: { user: '\${endpoint.id}', password: secret }
          captures: { token: { json: $.token } }
        - name: own profile
          url: /api/me
          headers: { authorization: 'Bearer \${captured.token}' }
          checks:
            - { name: correct user, json: $.user, matches: '^visitors-' }
`,
  websocket: `${meetingsSection('id: $.id, passcode: $.passcode')}groups:
  talkers:
    type: websocket
    perMeeting: 5              # 4 meetings of 5 are 20 endpoints at 100%
    load:
      ${SHAPE}
    # stay: 10s                # leave after this long and
    # pause: 2s                # join again
    behavior:
      before:                  # HTTP calls before connecting
        - name: join meeting
          url: \${targets.api}/api/meetings/\${meeting.id}/participants
          json: { name: '\${endpoint.id}', passcode: '\${meeting.passcode}' }
          expect: 201
          captures: { roomUrl: $.roomUrl }
      url: \${captured.roomUrl}
      joinedWhen: { json: $.type, equals: welcome }
      send:
        rate: 1                # messages per second of each endpoint
        json: { type: message, id: '\${message.id}', sentAt: '\${message.sentAtMs}', body: hello }
      roundTrip:               # ws_rtt: time until the sender receives its own message
        when: { json: $.type, equals: message }
        id: $.id
      delivery:                # ws_delivery: time until other users receive a message
        when: { json: $.type, equals: message }
        id: $.id
        sentAt: $.sentAt
`,
  hls: `groups:
  viewers:
    type: hls
    load:
      endpoints: 20            # concurrent users at 100%
      ${SHAPE}
    behavior:
      url: \${targets.api}/live/master.m3u8
      networks:                   # network conditions; the remaining viewers are not limited
        - { percentage: 10%, down: 1.5Mbit, delay: 80ms }
      # quality: lowest        # or highest, buffer; auto chooses as browsers do
      # verify: true           # a sample of the viewers validates the segments
      # before: [{ url: \${targets.api}/api/login, json: { user: ann, password: secret } }]
`,
  viewer: `groups:
  viewers:
    type: viewer
    load:
      endpoints: 20            # concurrent users at 100%
      ${SHAPE}
    behavior:
      before:                  # HTTP calls first: a ticket for the webcast
        - url: \${targets.api}/api/webcasts/all-hands/viewers
          json: { name: '\${endpoint.id}' }
          captures: { socketUrl: $.socketUrl, streamUrl: $.streamUrl }
      stream:
        url: \${captured.streamUrl}
      socket:                  # a WebSocket that stays open during playback
        url: \${captured.socketUrl}
        joinedWhen: { json: $.type, equals: welcome }
        replies:               # a poll is answered within seconds
          - when: { json: $.type, equals: poll }
            after: { uniform: [1s, 8s] }
            captures: { poll: $.poll }
            text: '{"type":"answer","poll":\${captured.poll},"choice":0}'
        reconnect: { attempts: 20, wait: 1s, max: 30s, jitter: 0.5, resets: true }
`,
  webrtc: `meetings:
  count: 2                     # streams; for more: quilt-swarm run FILE --meetings N${VERIFY_LINE}

groups:
  presenters:
    type: webrtc
    perMeeting: 1
    load:
      shape:
        - { step: 100%, for: 37s }
    behavior:
      whip:                    # or janus, livekit, or custom for your own signaling
        url: \${targets.api}/whip/stage-\${meeting.index}
        # token: secret
      publish: camera-360p     # audio, talker, camera-720p, camera-720p-simulcast, screen
  viewers:
    type: webrtc
    perMeeting: 10             # 2 streams with 10 each are 20 endpoints at 100%
    load:
      ${SHAPE}
    behavior:
      whep:
        url: \${targets.api}/whep/stage-\${meeting.index}
      pictures: visible        # with ffmpeg, black or undecodable video fails the run; moving also finds a frozen picture
      # ice: { servers: [{ url: 'turn:10.0.0.9:3478', username: load, credential: secret }], relayOnly: true }
      # reconnect: { attempts: 3, wait: 1s }
`,
  sip: `${meetingsSection('id: $.id, passcode: $.passcode, uri: $.sipUri', { isVerified: true })}# The target takes calls with --sip-port 5060.
groups:
  callers:
    type: sip
    perMeeting: 5              # 4 meetings of 5 are 20 endpoints at 100%
    load:
      ${SHAPE}
    # stay: 1m                 # leave after this long and
    # pause: 5s                # call again
    behavior:
      server: sip:127.0.0.1:5060;transport=udp     # bridge, proxy or registrar; tcp and tls too
      call: \${meeting.uri}    # or sip:8000@HOST
      # auth: { user: alice, password: secret }
      # register: { expires: 10m }
      # pin: { digits: '\${meeting.passcode}#', after: 2s }   # keys pressed after the answer
      joinedWhen: media        # a call counts as joined at the first media packet, not at the 200 OK
      media:
        audio: audio-80k       # PCMU, 20 ms
        # video: video-150k
      do:
        - talk: 10s
        - mute: 5s
        # - hold: 5s           # hold and resume with re-INVITE
      repeat: true
`,
  h323: `${meetingsSection('id: $.id, passcode: $.passcode', { isVerified: true })}# The target takes calls with --h323-port 1720, and registrations with --gatekeeper-port 1719.
groups:
  rooms:
    type: h323
    perMeeting: 5              # 4 meetings of 5 are 20 endpoints at 100%
    load: { shape: [{ ramp: 100%, over: 10s }, { hold: 20s }, { ramp: 0, over: 5s }] }
    behavior:
      server: h323:127.0.0.1:1720    # bridge, gateway or gatekeeper
      call: \${meeting.id}      # a number or a name
      # register: { expires: 10m }
      # pin: { digits: '\${meeting.passcode}#', after: 2s }   # keys pressed after the answer
      joinedWhen: media        # a call counts as joined at the first media packet, not at Connect
      media: { audio: audio-80k, video: video-150k }
      do: [{ talk: 10s }, { mute: 5s }]
      repeat: true
`,
  rtp: `groups:
  streams:
    type: rtp
    load:
      endpoints: 20            # concurrent users at 100%
      ${SHAPE}
    behavior:                  # RTP without signaling; use type sip for calls with media
      # The target must echo the packets, as SIPp does: sipp -sn uas -rtp_echo -mp 4000
      streams:
        - to: 127.0.0.1:4000   # HOST:PORT, or what a meeting's provisioning returned: \${meeting.host}:\${meeting.port}
          audio: audio-80k     # PCMU, 20 ms
          # receive: false     # only send: nothing comes back
`,
  sipp: `${meetingsSection('id: $.id')}# The target takes calls with --sip-port 5060. SIPp must be on every machine: apt-get install sip-tester, or brew install sipp
groups:
  callers:
    type: sipp
    perMeeting: 5              # 4 meetings of 5 are 20 concurrent calls at 100%
    load:
      ${SHAPE}
    gracefulStop: 20s          # time for calls in progress to finish
    behavior:
      server: 127.0.0.1:5060   # the server that SIPp calls
      scenario: uac            # a built-in SIPp scenario, or ./my-call.xml (import it with \`quilt-swarm new --from my-call.xml\`)
      user: \${meeting.id}     # [service] in the XML
      # inject: [./users.csv]  # [field0]
      # auth: { user: load, password: secret }
      calls: { length: 5s }
`,
  exec: `groups:
  callers:
    type: exec
    load:
      endpoints: 10            # concurrent users at 100%
      shape:
        - { ramp: 100%, over: 5s }
        - { hold: 20s }
        - { ramp: 0, over: 5s }
    behavior:                  # any program in any language: lines of JSON on its standard input and output
      endpointsPerProcess: 5
      targets: ['\${targets.api}']
      settings: { url: '\${targets.api}/api/meetings' }
      metrics:
        call_duration: { kind: trend, unit: ms, help: one call from start to end }
      command:
        - python3              # or [python3, ./caller.py]: files named ./like/this travel with the scenario
        - -c
        - |
          import json, os, select, sys, time, urllib.request

          def send(**message):
              print(json.dumps(message), flush=True)

          url, running, rest = '', set(), b''
          send(type='ready')
          while True:
              if select.select([0], [], [], 1)[0]:
                  chunk = os.read(0, 65536)
                  if not chunk:
                      sys.exit()                    # the parent process has exited
                  *lines, rest = (rest + chunk).split(b'\\n')
                  for message in map(json.loads, lines):
                      if message['type'] == 'setup':
                          url = message['settings']['url']
                      elif message['type'] == 'start':
                          running.add(message['endpoint'])
                          send(type='joined', endpoint=message['endpoint'])
                      elif message['type'] == 'stop':
                          running.discard(message['endpoint'])
                          send(type='done', endpoint=message['endpoint'])
                      elif message['type'] == 'exit':
                          sys.exit()
              for endpoint in running:
                  began = time.monotonic()
                  try:
                      urllib.request.urlopen(url, timeout=5).read()
                      send(type='sample', metric='call_duration', value=(time.monotonic() - began) * 1000, endpoint=endpoint)
                  except OSError as error:
                      send(type='error', side='target', cause='call-failed', example=str(error), endpoint=endpoint)
`,
};

const thresholds: Readonly<Record<StarterType, readonly string[]>> = {
  http: [
    'http_req_failed: rate<0.01',
    "http_req_duration{group:visitors}: ['p(95)<500', 'max<5000']",
    'checks: { threshold: rate>0.99, abortOnFail: true, delayAbortEval: 10s }',
  ],
  websocket: ['ws_rtt: p(95)<500', 'ep_join_duration{group:talkers}: p(95)<2000'],
  hls: ['hls_first_frame: p(95)<3000', 'hls_stalled: rate<1%', 'hls_req_failed: rate<1%'],
  viewer: ['hls_first_frame: p(95)<3000', 'hls_stalled: rate<1%', 'ws_connect_failed: rate<1%'],
  webrtc: ['webrtc_join_failed: rate<1%', 'webrtc_first_key_frame: p(95)<2000', 'webrtc_frozen: rate<1%', 'webrtc_mos: p(5)>4.0'],
  sip: ['sip_call_failed: rate<0.01', 'sip_call_setup: p(95)<1000', 'sip_mos: p(5)>4.0'],
  h323: ['h323_call_failed: rate<0.01', 'h323_call_setup: p(95)<1000', 'h323_mos: p(5)>4.0'],
  rtp: ['rtp_lost: rate<0.005', 'rtp_mos: p(5)>4.0'],
  sipp: ['sipp_calls_failed: count==0', 'sipp_response_time: p(95)<1000'],
  exec: ['call_duration: p(95)<500', 'ep_failed: count==0'],
};

const footer = (
  lines: readonly string[],
): string => `# The run passes only if every threshold is met. Syntax: metric{tag:value}: aggregation operator number
thresholds:
${lines.map((line) => `  ${line}`).join('\n')}

# How to handle a lost load generator: onNodeLoss reassign | {tolerate: 10%} | fail, onCoordinatorLoss terminate | reelect.
policies:
  onNodeLoss: reassign
  onCoordinatorLoss: terminate
`;

// Describes the routes, messages and statistics of the test target, for the reference. Its flags are in
// node/target/options.ts.

interface InterfaceSection {
  readonly title: string;
  readonly description: string;
  readonly tables: readonly { readonly columns: readonly string[]; readonly rows: readonly (readonly string[])[] }[];
}

export const TARGET_INTERFACE: readonly InterfaceSection[] = [
  {
    title: 'HTTP routes',
    description:
      'Bodies are JSON, and errors have the form `{"error": CODE, "message": TEXT}`. Any route can also return 400 ' +
      '`bad_request`, 413 for a body over 64 KiB, 429 `over_capacity` with `Retry-After`, 503 `injected_error`, or ' +
      '503 `store_gone` after the Redis dependency has been silent for 1.5 s.',
    tables: [
      {
        columns: ['Request', 'Response', 'Errors'],
        rows: [
          ['`GET /`', "200 `{meetings, echo, stream}`, the service's entry points", ''],
          [
            '`POST /api/meetings` `{title, passcode?, mix?, switchVideo?}`',
            '201 `{id, title, passcode, joinUrl, roomUrl, sipUri, h323Uri}`. The last two are present if their protocol is enabled.',
            '409 `too_many_meetings`',
          ],
          [
            '`GET /api/meetings?offset=0&limit=50`',
            '200 `{meetings: [{id, title, participants, connected}], total, offset, limit, nextOffset}`. ' +
              'The maximum `limit` is 200. `nextOffset` is null on the last page.',
            '',
          ],
          ['`GET /api/meetings/:id`', '200 `{id, title, participants, connected}`', '404 `unknown_meeting`'],
          ['`DELETE /api/meetings/:id`', "204. The meeting's sockets receive `ended` and are closed.", '404'],
          [
            '`POST /api/meetings/:id/participants` `{name, passcode}`',
            '201 `{participantId, token, roomUrl}`. This `roomUrl` includes the token.',
            '403 `wrong_passcode`, 404, 409 `too_many_participants`',
          ],
          [
            '`DELETE /api/meetings/:id/participants/:participantId`',
            "204. The participant's socket is closed.",
            '404 `unknown_participant`',
          ],
          ['`POST /api/login` `{user, password}`', '200 `{token}`', '401 if the password has fewer than 4 characters'],
          ['`GET /api/me` with `Authorization: Bearer TOKEN`', '200 `{user}`', '401 `wrong_token`'],
          [
            '`GET /api/products?category=books`',
            '200 `{products: [{id, category, price}]}`. There are 30 products in `books`, `games` and `tools`.',
            '',
          ],
          ['`GET /api/products/:id`', '200 `{id, category, price, related}`', '404 `unknown_product`'],
          [
            '`POST /api/orders` `{id, product, quantity}`',
            '201 `{id, customer}`. The bearer token is a JWT with `sub` and `exp`, ' +
              'signed with HS256 and the key `shop-demo-signing-key`.',
            '401 `wrong_token`',
          ],
          ['`POST /api/webcasts/:id/viewers`', '201 `{viewerId, token, socketUrl, streamUrl}`. Any `id` is accepted.', ''],
          [
            '`POST /api/webcasts/:id/polls` `{question?, choices?}`',
            '201 `{poll, viewers}`. The poll is sent to all viewers.',
            '409 `no_viewers`',
          ],
          [
            '`GET /api/stream?events=20&intervalMs=50`',
            '200 with server-sent events: one `token` `{text}` per interval, and then `done` `{count}`',
            '',
          ],
          ['`GET /api/webcasts/:id`', '200 `{id, viewers, events, poll}`', ''],
        ],
      },
    ],
  },
  {
    title: 'Control routes',
    description: 'These do not count as load, and are never delayed or failed.',
    tables: [
      {
        columns: ['Route', 'Description'],
        rows: [
          ['`GET /health`', 'Returns `{"status":"ok"}`.'],
          ['`GET /api/stats`', 'Returns the statistics.'],
          ['`GET /api/settings`', 'Returns the current settings.'],
          [
            '`PATCH /api/settings`',
            'Changes settings. It is accepted only from loopback; other clients receive ' +
              '403. An invalid patch returns 400 and changes nothing.',
          ],
        ],
      },
    ],
  },
  {
    title: 'WebSocket rooms',
    description:
      '`ws://HOST/` echoes every message. The room of a meeting is at `ws://HOST/rooms/MEETING?token=TOKEN`. ' +
      'The upgrade fails with 401 for a wrong token, and with 404 for an unknown meeting. Each message is one ' +
      'JSON object, and `participants` is the number of sockets in the room.',
    tables: [
      {
        columns: ['Client action', 'Result'],
        rows: [
          [
            'Connects',
            "The client receives `{type:'welcome', participantId, participants}`. The others " +
              "receive `{type:'joined', participantId, participants}`.",
          ],
          [
            "Sends `{type:'message', id, sentAt?, body}`",
            "All clients, including the sender, receive `{type:'message', id, from, sentAt?, body}`. `id` is " +
              'a number or a string, `sentAt` is a number, and `body` is any JSON value.',
          ],
          ["Sends `{type:'ping', id}`", "The client receives `{type:'pong', id}`."],
          ["Sends `{type:'mute'}` or `{type:'unmute'}`", "All clients receive `{type:'muted' or 'unmuted', participantId, participants}`."],
          ['Disconnects', "The others receive `{type:'left', participantId, participants}`."],
          [
            'Sends anything else, a binary frame, or more than 64 KiB',
            "The client receives `{type:'error', reason}`. The tenth error closes the connection.",
          ],
        ],
      },
      {
        columns: ['Close code', 'Reason'],
        rows: [
          ['1000', "The meeting was deleted (after `{type:'ended'}`), or the participant was removed."],
          ['1001', 'The server is stopping.'],
          ['1006 (no close frame)', 'The socket had more than `--max-buffered-bytes` of unsent data, or was silent for two heartbeats.'],
          ['1008', 'Ten messages were rejected.'],
          ['1009', 'A frame exceeded 2 MiB.'],
          ['4001', 'The same participant connected again.'],
        ],
      },
    ],
  },
  {
    title: 'SockJS channels',
    description:
      '`http://HOST/sockjs/CHANNEL` is a SockJS service that needs no token, and any name is a channel. All clients of a channel, ' +
      'including the sender, receive each message unchanged. `messageDropRate` and `roomDelayMs` apply as in a room.',
    tables: [
      {
        columns: ['Route', 'Purpose'],
        rows: [
          ['`GET /sockjs/:channel`', 'The greeting of a SockJS service.'],
          ['`GET /sockjs/:channel/info`', 'Tells the client that WebSocket is available.'],
          ['`POST /sockjs/:channel/:server/:session/xhr_streaming`', 'Receives frames until they exceed 128 KiB.'],
          ['`POST /sockjs/:channel/:server/:session/xhr`', 'Receives one frame. A session ends after 5 s without a receiving request.'],
          ['`POST /sockjs/:channel/:server/:session/xhr_send`', 'Sends messages. The status is 404 for an unknown session.'],
        ],
      },
    ],
  },
  {
    title: 'Socket.IO board',
    description: '`ws://HOST/socket.io/` is a card board that needs no token. It supports the WebSocket transport and the main namespace.',
    tables: [
      {
        columns: ['Event', 'Acknowledgment', 'Effect'],
        rows: [
          ['`join` `{channel}`', '`{ok: true}`', 'The client becomes a member of the channel.'],
          [
            '`createCard` `{channel, title}`',
            '`{ok: true, id}`',
            'All members, including the sender, receive `cardCreated` `{id, channel, title}`.',
          ],
          ['Anything else, or a card for a channel that the client has not joined', '`{ok: false, error}`', 'None.'],
        ],
      },
    ],
  },
  {
    title: 'SIP and H.323',
    description:
      "Call `echo`, or a meeting's `sipUri` or `h323Uri`. The SIP settings for the PIN, media and faults apply to " +
      'both protocols, but not to RAS. Set `--max-sip-ports` to at least the number of streams, because a call ' +
      'that would share a port with another from the same address ends with `no-port`. H.239 content is forwarded ' +
      "to the meeting's other H.323 callers unless `sipMedia` is `none`. WebRTC callers use SIP over WebSocket at " +
      '`ws://HOST/sip`. They must offer Opus in the INVITE, and get their echo also with `forward` and `tone`.',
    tables: [],
  },
  {
    title: 'Mixed meetings',
    description:
      '`--sip-media mix` mixes all meetings. By default, only those that were created with `mix: true` are mixed. SIP and H.323 ' +
      'callers and the participants of `ws://HOST/sfu/MEETING` then hear the three loudest speakers in one narrowband stream. ' +
      'The mixer supports G.711, Opus and, over H.323, G.722. Any other audio codec is echoed. So is video, unless the meeting was ' +
      'created with `switchVideo: true`. Each caller then sees the previous caller that sends video in the same codec. Video does ' +
      'not pass between callers and WebRTC participants, so a member that is the only one of its kind sees itself. A PLI or FIR goes to the sender of the video.',
    tables: [
      {
        columns: ['`--mix-fault`', 'What the participants hear'],
        rows: [
          ['`silence`', 'Digital silence.'],
          ['`music`', 'Hold music.'],
          ['`shared-room`', 'The speakers of all mixed meetings.'],
          ['`missing-speaker`', 'Everyone except the participant who has been in the meeting longest.'],
          ['`echo`', 'The meeting and their own voice.'],
          ['`late`', 'The meeting, 2 s late.'],
          ['`choppy`', "The meeting, without 20% of each speaker's frames."],
        ],
      },
    ],
  },
  {
    title: 'HLS streams',
    description:
      'The URL is `http://HOST/STREAM/master.m3u8`, where STREAM is a type with any suffixes, such as ' +
      '`live-cmaf-ll`. Each rendition has its playlist at `RENDITION/index.m3u8`, and video has 25 frames per ' +
      'second. `x-cache` is `MISS` for the first response for a resource and `HIT` afterward. Only the settings ' +
      'that begin with `hls` apply, and a segment has the same fault for all viewers.',
    tables: [
      {
        columns: ['Stream type', 'Description'],
        rows: [
          [
            '`live`',
            'A sliding window of 10 segments of 2 s. Sequence numbers follow the wall clock, so several targets serve the same stream.',
          ],
          ['`event`', 'Starts when the target starts, keeps all segments, and ends after `--hls-event-segments`.'],
          ['`vod`', 'A recording with `--hls-vod-segments` segments.'],
        ],
      },
      {
        columns: ['Suffix', 'Effect'],
        rows: [
          ['`-cmaf`', 'Uses fragmented MP4 with one track per file instead of MPEG-TS.'],
          [
            '`-ll`',
            'Enables Low-Latency HLS: partial segments, preload hints, blocking reloads (`_HLS_msn`, `_HLS_part`), delta updates ' +
              '(`_HLS_skip`) and rendition reports. It cannot be combined with `vod`, `-aes` or `-ranges`.',
          ],
          ['`-aes`', 'Encrypts with AES-128 and rotates the key every 10 segments.'],
          ['`-cuts`', 'Inserts a discontinuity and resets the timestamps every 10 segments.'],
          ['`-ranges`', 'Stores 10 segments per file and lists them by byte range.'],
          ['`-token`', 'Returns 403 without a `?token=` from `POST /api/webcasts/:id/viewers`. Playlists pass the token on.'],
          ['`-cookie`', 'Returns 403 without the cookie that the master playlist sets.'],
        ],
      },
      {
        columns: ['Rendition', 'Content', 'Bitrate'],
        rows: [
          ['`low`', '320x180', '0.3 Mbit/s'],
          ['`mid`', '640x360', '1 Mbit/s'],
          ['`high`', '1280x720', '3 Mbit/s'],
          ['`sound`', 'Audio only, in a second language. With `-cmaf`, also in the default language', '0.1 Mbit/s'],
        ],
      },
    ],
  },
  {
    title: 'Webcast sockets',
    description:
      'Connect to `ws://HOST/webcasts/ID?token=TOKEN` with a token from `POST /api/webcasts/:id/viewers`. Targets with ' +
      'the same `--seed` accept the same tokens. A webcast is deleted when its last viewer leaves.',
    tables: [
      {
        columns: ['Message to the viewer', 'When it is sent'],
        rows: [
          ["`{type:'welcome', viewerId, viewers}`", 'On connection.'],
          ["`{type:'presence', viewers}`", 'When the number of viewers changes, at most once per `webcastNewsMs`.'],
          ["`{type:'event', id, sentAt}`", 'Every `webcastEventMs`. `id` counts from 1, and `sentAt` is Unix time in milliseconds.'],
          ["`{type:'poll', poll, question, choices, sentAt}`", 'When a poll is created through the API, or every `webcastPollMs`.'],
          [
            "`{type:'results', poll, answers}`",
            'When there are new answers, at most once per `webcastNewsMs`. Answers are counted by choice.',
          ],
          [
            "`{type:'chat', id, from, text, sentAt}`",
            'When a viewer writes. Messages in excess of `webcastChatRps` per second are dropped.',
          ],
        ],
      },
      {
        columns: ['Message from the viewer', 'Response'],
        rows: [
          [
            "`{type:'answer', poll, choice}`",
            "None. `choice` is one of the poll's `choices` or its index from 0. Each viewer can answer a poll once.",
          ],
          ["`{type:'chat', id?, text, sentAt?}`", 'The chat message that all viewers receive.'],
          ["`{type:'ping', id}`", "`{type:'pong', id}`"],
          ['Anything else, or a second answer', "`{type:'error', reason}`. The tenth error closes the connection with code 1008."],
        ],
      },
    ],
  },
  {
    title: 'WHIP and WHEP',
    description:
      "ROOM can be any name. Viewers receive the room's most recent publisher, or else a tone and a gray " +
      '360p image at 400 kbit/s. Audio is Opus. The target forwards the first simulcast layer, does not ' +
      'adapt to bandwidth, and has no data channels. Clients must be able to reach the UDP port of each ' +
      'connection. Of the RTP settings, only `rtpLossRate` applies.',
    tables: [
      {
        columns: ['Request', 'Response', 'Errors'],
        rows: [
          [
            '`POST /whip/ROOM` or `POST /whep/ROOM`, with an offer as `application/sdp`',
            '201 with the SDP answer, `Location` and `ETag`',
            '400 `bad_offer`, 415, 422 `no_media`, 503 `too_many_connections`',
          ],
          ['`PATCH` to the `Location`', '204 for candidates, or 200 for new credentials, which restart ICE', '400, 404, 412'],
          ['`DELETE` to the `Location`', '204', '404'],
          ['`GET /watch/ROOM`', 'A page that plays the room with WHEP and then displays `playing`', ''],
        ],
      },
    ],
  },
  {
    title: 'SFU meetings',
    description:
      '`ws://HOST/sfu/ROOM?name=NAME&others=4` joins a meeting of up to 200 participants. Each can publish, ' +
      'and receives the `others` (0 to 50) that have been publishing longest. A browser must add its tracks ' +
      'after it has applied the first offer, which requests simulcast.',
    tables: [
      {
        columns: ['Message from the server', 'When it is sent'],
        rows: [
          [
            "`{type:'offer', sdp}`",
            'On connection, and when one of the forwarded publishers joins or leaves. Respond with ' +
              "`{type:'answer', sdp}` within 15 s. The first answer determines what the client publishes.",
          ],
          [
            "`{type:'talkers', names}`",
            'After the connection is established, and when a publisher joins or leaves. It lists the participants that publish audio.',
          ],
          [
            "`{type:'speaker', name}`",
            'When another participant has been the loudest for 300 ms, according to the audio levels in the packets.',
          ],
          [
            "`{type:'error', reason}`",
            'When the client sends anything other than an answer, or the meeting is full. The connection is then closed with code 1008.',
          ],
        ],
      },
    ],
  },
  {
    title: 'Statistics',
    description: '`GET /api/stats` returns these fields. A tally is an object `{active, peak, total}`.',
    tables: [
      {
        columns: ['Field', 'Contents'],
        rows: [
          ['`meetings`, `participants`', 'Tallies.'],
          ['`sockets`', 'A tally with `slowDropped`, `silentDropped`, `replaced` and `closedForErrors`.'],
          ['`requests`', 'A tally with `perSecondPeak` and `byRoute`.'],
          [
            '`requests.byRoute`',
            'Counts by route pattern and outcome, such as `byRoute["POST /api/meetings"]["201"]`. An outcome is a ' +
              'status, `hung`, `reset` or `aborted` (the client disconnected first). Unknown paths are under `other`, and ' +
              'upgrades under `GET /rooms/:meetingId`. The counts add up to `total - active`.',
          ],
          [
            '`messages`',
            '`in` (from clients), `out` (deliveries, that is `in` times the sockets in the room), `pings`, ' +
              '`presenceOut`, `presenceSuppressed`, `refused`, `bytesIn` and `bytesOut`.',
          ],
          [
            '`sip`, `h323`',
            '`calls` (a tally with `answered`, `cancelled`, and `rejected` and `ended` by reason), `digits`, `rtp` and ' +
              '`injected`. Packets that belong to no call are all counted in `sip.rtp.rejected.stranger`.',
          ],
          [
            '`h323` only',
            '`presentations`, `ignored` (malformed or excessive messages, by kind) and ' +
              '`gatekeeper` (requests by name and rejections by reason).',
          ],
          [
            '`hls.served`',
            'Complete responses by rendition and kind (`playlist`, `segment`, `part`, `init`). The entry `all` has `master` and `key`.',
          ],
          [
            '`hls`',
            'Also `bytesOut` by rendition, `refused` by status, `aborted` (the viewer left or the ' +
              'response was truncated), `held` (a tally of blocking requests) and `injected` (`stalled` ' +
              'playlists, and `missing`, `late` and `short` segments).',
          ],
          [
            '`webcasts`',
            '`viewers` (a tally with `slowDropped`, `silentDropped` and `closedForErrors`), `in` (`chat`, `answers`, ' +
              '`pings`, `refused`), `broadcasts` (messages to all viewers) and `out` (their deliveries).',
          ],
          [
            '`webrtc`',
            '`connections` (a tally with `secured`, and `ended` by reason), `paths` (found by ICE, ' +
              'including restarts), `rtp` (`in`, `out`, `rejected`), `nacks` and `keyRequests` (`in` ' +
              'from clients and `out` to them), and `injected.rtpLoss`.',
          ],
          ['`injected`', '`error`, `hang`, `reset`, `garbage`, `overCapacity` and `messageDrop`.'],
          ['`refused`', '`connections` and `requests` that were rejected by limits other than the settings above.'],
          ['`controlRequests`, `uptimeMs`', 'The number of requests to control routes, and the uptime.'],
        ],
      },
    ],
  },
];

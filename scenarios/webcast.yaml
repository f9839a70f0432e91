# yaml-language-server: $schema=./scenario.schema.json
#
# A webcast: people trickle in, most come in the minutes around the start, some drop off, and a mention somewhere brings a
# crowd at once. Everybody watches the stream and holds a socket for events; when a poll comes, they answer within seconds.
# The host writes into the chat, and the report says how many read it, and how late.
#
#   quilt-swarm target --port 8080 --sip off --webcast-poll-ms 20000
#   quilt-swarm run scenarios/webcast.yaml -e viewers=2000
#
# Size it by that variable: --viewers scales all groups alike, and leaves no host or many.

name: webcast
description: An audience that comes, watches, answers polls and goes

variables:
  target: { default: 'http://127.0.0.1:8080', description: The web service in front of the webcast. }
  socket: { default: 'ws://127.0.0.1:8080', description: Where its sockets are. }
  webcast: { default: all-hands, description: Its id. }
  viewers: { default: 200, description: At the peak. }

targets:
  api: ${vars.target}
  events: ${vars.socket}

groups:
  viewers:
    type: viewer
    load:
      endpoints: ${vars.viewers}
      shape:
        - { ramp: 15%, over: 20s }                  # the early ones
        - { ramp: 85%, over: 15s }                  # it begins
        - { hold: 20s }
        - { spike: 100%, over: 2s, for: 10s }       # a mention brings a crowd
        - { ramp: 60%, over: 15s }                  # drop-off
        - { hold: 10s }
        - { ramp: 0, over: 5s }
    stay: { lognormal: { median: 2m, sigma: 0.8 } } # who goes early makes room for another
    behavior:
      before:
        - name: join
          url: ${targets.api}/api/webcasts/${vars.webcast}/viewers
          json: { name: '${endpoint.id}' }
          captures: { token: $.token }
      stream:
        url: ${targets.api}/live-token/master.m3u8?token=${captured.token}
        lines:
          - { share: 10%, down: 1.5Mbit, delay: 80ms }      # on the train
          - { share: 2%, down: 400kbit, delay: 200ms }      # behind the hills
      socket:
        url: ${targets.events}/webcasts/${vars.webcast}?token=${captured.token}
        delivery: { when: { json: $.type, equals: chat }, id: $.id, sentAt: $.sentAt, toAll: true }
        replies:
          - when: { json: $.type, equals: poll }
            after: { exponential: { mean: 4s, max: 15s } }
            captures: { poll: $.poll }
            text: '{"type":"answer","poll":${captured.poll},"choice":0}'
        silenceMax: 30s
        reconnect: { attempts: 20, wait: 1s, factor: 2, max: 30s, jitter: 0.5, resets: true }

  host:
    type: viewer
    load: { endpoints: 1, shape: [{ step: 1, for: 99s }] }
    behavior:
      before:
        - name: join as host
          url: ${targets.api}/api/webcasts/${vars.webcast}/viewers
          json: { name: host }
          captures: { token: $.token }
      stream:
        url: ${targets.api}/live-token/master.m3u8?token=${captured.token}
      socket:
        url: ${targets.events}/webcasts/${vars.webcast}?token=${captured.token}
        send: { rate: 0.1, json: { type: chat, text: Welcome, id: '${message.id}', sentAt: '${message.sentAtMs}' } }
        reconnect: { attempts: 20, wait: 1s, max: 5s, resets: true }

thresholds:
  hls_first_frame: p(95)<5000
  hls_stalled: rate<2%
  hls_req_failed: rate<1%
  ws_connect_failed: rate<1%
  ws_audience: rate>99%
  ws_delivery: p(95)<1000
  ws_silence: max<15000

# yaml-language-server: $schema=./scenario.schema.json
#
# Phones by SIP and room systems by H.323 in the same meetings, judged by the same thresholds. The rooms register with a
# gatekeeper, and present for a while. Something to run it against:
#   quilt-swarm target --port 8080 --sip-port 5060 --h323-port 1720 --gatekeeper-port 1719

name: mixed-rooms
description: SIP phones and H.323 room systems in the same meetings

variables:
  target: { default: 'http://127.0.0.1:8080', description: Where meetings are made }
  bridge: { default: 127.0.0.1, description: Address of bridge and gatekeeper }
  meetings: { default: 4, description: Meetings of three phones and two rooms each }

targets:
  api: ${vars.target}

meetings:
  count: ${vars.meetings}
  provision:
    method: POST
    url: ${targets.api}/api/meetings
    json: { title: 'Meeting ${meeting.index}' }
    expect: 201
    save: { id: $.id, sipUri: $.sipUri }
  teardown:
    method: DELETE
    url: ${targets.api}/api/meetings/${meeting.id}

groups:
  phones:
    type: sip
    perMeeting: 3
    load: { shape: [{ ramp: 100%, over: 5s }, { hold: 25s }] }
    behavior:
      server: sip:${vars.bridge}
      call: ${meeting.sipUri}
      joinedWhen: media
  rooms:
    type: h323
    perMeeting: 2
    load: { shape: [{ ramp: 100%, over: 5s }, { hold: 25s }] }
    behavior:
      server: h323:${vars.bridge}
      register: { expires: 1m }
      call: ${meeting.id}
      joinedWhen: media
      media:
        audio: { codec: G722, accept: [PCMU] }
        video: { codec: H264, bitrate: 384k }
        content: { bitrate: 128k, framesPerSecond: 5 }
      do:
        - talk: { uniform: [2s, 6s] }
        - content: 10s
      repeat: true

thresholds:
  call_failed: rate<1%
  call_setup: p(95)<2000
  call_mos: p(5)>4.0
  call_rtp_lost: rate<0.5%
  call_rtp_jitter: p(95)<30
  h323_register_failed: rate<1%

deadline: 5m

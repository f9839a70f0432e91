# yaml-language-server: $schema=./scenario.schema.json
#
# The reference load: meetings of five SIP phones, two H.323 room systems and three WebRTC participants. Every endpoint sends
# and receives 80 kbit/s of audio and 150 kbit/s of video. `-e meetings=2000` makes 20,000 endpoints, and `-e stay=1m` adds churn.
#
#   quilt-swarm target --port 8080 --sip-port 5060 --h323-port 1720
#   quilt-swarm run scenarios/conference.yaml

name: conference
description: SIP, H.323 and WebRTC endpoints in meetings of ten

variables:
  api: { default: '127.0.0.1:8080', description: 'Address of the API and of WebRTC signaling, as host:port' }
  sip: { default: '127.0.0.1:5060', description: 'SIP address of the bridge, as host:port' }
  h323: { default: '127.0.0.1:1720', description: 'H.323 address of the bridge, as host:port' }
  meetings: { default: 4, description: Number of concurrent meetings }
  hold: { default: 1m, description: Duration of the peak load }
  stay: { default: 24h, description: Time after which an endpoint leaves and another one joins }

targets:
  api: http://${vars.api}
  sfu: ws://${vars.api}

meetings:
  count: ${vars.meetings}
  provision:
    url: ${targets.api}/api/meetings
    json: { title: 'Meeting ${meeting.index}' }
    expect: 201
    save: { id: $.id, sipUri: $.sipUri }
  teardown:
    url: ${targets.api}/api/meetings/${meeting.id}

groups:
  phones:
    type: sip
    perMeeting: 5
    load: &load { shape: [{ ramp: 100%, over: 30s }, { hold: '${vars.hold}' }, { ramp: 0, over: 10s }] }
    stay: ${vars.stay}
    behavior:
      server: sip:${vars.sip}
      call: ${meeting.sipUri}
      media: { audio: audio-80k, video: video-150k }

  rooms:
    type: h323
    perMeeting: 2
    load: *load
    stay: ${vars.stay}
    behavior:
      server: h323:${vars.h323}
      call: ${meeting.id}
      media: { audio: audio-80k, video: video-150k }

  browsers:
    type: webrtc
    perMeeting: 3
    load: *load
    stay: ${vars.stay}
    behavior:
      publish:
        audio: { rate: 64kbit, dtx: false }               # 80 kbit/s with its headers, like audio-80k
        video: { rate: 150kbit, frameRate: 15, adaptive: false }
      subscribe: 1
      custom:
        socket: { url: '${targets.sfu}/sfu/${meeting.id}?name=${endpoint.id}&others=1' }
        replies:
          - when: { json: $.type, equals: offer }
            captures: { offer: $.sdp }
            json: { type: answer, sdp: '${sdp.answer}' }
        failWhen: { json: $.type, equals: error }

thresholds:
  call_failed: rate<1%
  call_rtp_lost: rate<0.5%
  webrtc_join_failed: rate<1%
  webrtc_frozen: rate<2%

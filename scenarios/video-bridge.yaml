# yaml-language-server: $schema=./scenario.schema.json
#
# Video phones send moving pictures and speech to a bridge that mixes, transcodes or records them. To send your own
# recording, replace `builtin` with the name of a file, such as talk.mp4, and remove `height`.

name: video-bridge
description: Video calls with real pictures and speech

variables:
  sip: { default: '127.0.0.1:5060', description: 'SIP address of the target, as host:port' }
  number: { default: '8000', description: Number to dial }
  phones: { default: 20, description: Number of concurrent phones }

targets:
  sip: sip:${vars.sip}

groups:
  phones:
    type: sip
    load:
      endpoints: ${vars.phones}
      shape:
        - { ramp: 100%, over: 10s }
        - { hold: 50s }
    behavior:
      server: ${targets.sip}
      call: sip:${vars.number}@${vars.sip}
      media:
        audio: { codec: opus, file: builtin }
        video: { codec: H264, file: builtin, height: 360 }

thresholds:
  sip_call_failed: rate<0.01
  sip_rtp_lost: rate<0.005

deadline: 5m

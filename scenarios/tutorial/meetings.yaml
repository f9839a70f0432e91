# SIP phones in meetings of three on Asterisk ConfBridge. docs/start/tutorial.md has the commands and the dialplan.

name: meetings

variables:
  bridge: { default: 127.0.0.1, description: IP address of Asterisk }

targets:
  sip: sip:${vars.bridge}:5070
  media: ${vars.bridge}:*                    # RTP may go to any port

meetings:
  count: 4
  verify: true                               # the members of a meeting must hear each other

groups:
  phones:
    type: sip
    perMeeting: 3
    load: { shape: [{ ramp: 100%, over: 3s }, { hold: 29s }] }
    stay: { uniform: [4s, 12s] }             # then the phone hangs up, and calls again
    pause: 500ms
    behavior:
      server: ${targets.sip}
      call: sip:8${meeting.index}@${vars.bridge}

thresholds:
  sip_call_setup: p(95)<1000

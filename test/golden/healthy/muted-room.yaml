# The room mutes all its members, so each of them talks and hears silence.
name: muted-room
variables:
  service: { description: 'SIP address of the service, as host:port' }
meetings: { count: 1 }
groups:
  members:
    type: sip
    perMeeting: 3
    load: { shape: [{ step: 100%, for: 15s }] }
    streams: { audio-in: optional }
    behavior:
      server: sip:${vars.service}
      call: sip:muted@${vars.service}
thresholds:
  sip_call_failed: rate==0

# The callers offer video to a service that accepts only audio.
name: declined-video
variables:
  service: { description: 'SIP address of the service, as host:port' }
groups:
  callers:
    type: sip
    load: { endpoints: 2, shape: [{ step: 100%, for: 15s }] }
    streams: { video-in: optional }
    behavior:
      server: sip:${vars.service}
      call: sip:echo@${vars.service}
      media: { video: video-150k }
thresholds:
  sip_call_failed: rate==0

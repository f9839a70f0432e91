# A camera sends black video on purpose, under a threshold on the video score.
name: black-video
variables:
  target: { description: Base URL for WHIP and WHEP }
groups:
  camera:
    type: webrtc
    load: { endpoints: 1, shape: [{ step: 100%, for: 17s }] }
    behavior:
      whip: { url: '${vars.target}/whip/dark' }
      publish: { video: { file: black.ivf } }
  viewer:
    type: webrtc
    load: { endpoints: 1, shape: [{ step: 0, for: 3s }, { step: 100%, for: 12s }] }
    behavior:
      whep: { url: '${vars.target}/whep/dark' }
      pictures: false
thresholds:
  webrtc_video_score: med>1

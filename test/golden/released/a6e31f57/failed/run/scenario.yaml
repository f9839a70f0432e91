name: failing
targets:
  api: http://127.0.0.1:20180
groups:
  visitors:
    type: http
    load: { endpoints: 6, shape: &s [{ step: 100%, for: 8s }] }
    behavior:
      think: 200ms
      retryPause: 500ms
      requests:
        - { name: list, url: '${targets.api}/api/meetings?session=${endpoint.life}' }
        - { name: missing, url: '${targets.api}/api/meetings/none' }
steady: { http_req_duration: p(95)<5000 }
steadyOver: 2s
faults:
  router-restarts: { at: 3s, cut: { share: 50% } }
thresholds:
  http_req_duration: p(95)<5000
  http_reqs: count>10000

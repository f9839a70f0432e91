# One lookup in fifty is for a product that does not exist, and the threshold allows four times as many failures.
name: rare-404
variables:
  service: { description: Base URL of the shop }
groups:
  users:
    type: http
    load: { endpoints: 4, shape: [{ step: 100%, for: 15s }] }
    behavior:
      think: 100ms
      requests:
        - choose:
            - { weight: 49, requests: [{ name: product, url: '${vars.service}/product' }] }
            - { weight: 1, requests: [{ name: product, url: '${vars.service}/missing' }] }
thresholds:
  http_req_failed: rate<8%

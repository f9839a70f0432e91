# A rate limiter refuses every fourth request with 503, and the threshold on checks allows up to half.
name: shedding
variables:
  service: { description: Base URL of the shop }
groups:
  users:
    type: http
    load: { endpoints: 4, shape: [{ step: 100%, for: 6s }] }
    behavior:
      think: 200ms
      requests:
        - { name: limited, url: '${vars.service}/limited', checks: [{ status: 200 }] }
thresholds:
  checks: rate>50%

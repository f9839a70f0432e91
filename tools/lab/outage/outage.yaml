# yaml-language-server: $schema=../../../scenarios/scenario.schema.json
#
# The scenario of `npm run demo:outage`. Each of two zones has a conference server, and both need the store in zone a. Without the store, existing
# calls continue and new ones fail. Without zone b, its callers are dropped and call again, and zone a is unaffected.

name: outage
description: The store is gone, and then a zone

variables:
  a: { description: The server of zone a }
  b: { description: The server of zone b }

targets:
  api: http://${vars.a}:8080
  a: sip:${vars.a}:5060
  b: sip:${vars.b}:5060
  mediaA: ${vars.a}:*
  mediaB: ${vars.b}:*

groups:
  callers-a:
    type: sip
    load: &load
      endpoints: 10
      shape: [{ ramp: 100%, over: 2s }, { hold: 63s }]
    behavior:
      server: ${targets.a}
      call: sip:echo@${vars.a}
      media: &media { idleTimeout: 3s }
      redial: &redial { attempts: 20, wait: { uniform: [500ms, 1500ms] }, factor: 1 }
  callers-b:
    type: sip
    load: *load
    behavior: { server: '${targets.b}', call: 'sip:echo@${vars.b}', media: *media, redial: *redial }
  visitors:
    type: http
    load: *load
    behavior:
      think: { uniform: [300ms, 700ms] }
      requests: [{ name: list meetings, url: '${targets.api}/api/meetings' }]

scouts: 2
steady:
  http_req_failed: rate<0.01
steadyWindow: 3s

faults:
  store-gone: { at: 15s, for: 6s, dependency: redis, where: { zone: a }, recoverWithin: 15s }
  zone-gone: { at: 40s, for: 6s, partition: all, where: { zone: b }, pick: all, recoverWithin: 15s }

thresholds:
  fault_dropped_calls{fault:store-gone}: rate<0.01
  fault_recovery{fault:zone-gone}: max<15s

gracefulStop: 3s
deadline: 3m

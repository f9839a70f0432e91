# yaml-language-server: $schema=./scenario.schema.json
#
# A whole zone is gone for two minutes: do its callers get back in, and can the other zone carry them? Then the line between the zones is cut, longer
# and longer, until the service does not recover. It needs a scout on each host, with the label zone (a, b); scouts/ has files for them.

name: zone-loss
description: A zone is lost, and the zones lose each other

variables:
  target: { default: 'http://127.0.0.1:8080', description: Where the conference service is }
  sip: { default: '127.0.0.1:5060', description: Where it takes calls }
  meetings: { default: 10, description: Meetings at once }
  scouts: { default: 2, description: Hosts with a scout; the load waits for all of them }

targets:
  api: ${vars.target}
  sip: sip:${vars.sip}

meetings:
  count: ${vars.meetings}
  provision:
    url: ${targets.api}/api/meetings
    json: { title: 'Meeting ${meeting.index}', passcode: '4711' }
    expect: 201
    save: { id: $.id, sipUri: $.sipUri }
  teardown:
    url: ${targets.api}/api/meetings/${meeting.id}

groups:
  callers:
    type: sip
    description: In a meeting all the time; who is dropped calls again
    perMeeting: 4
    load:
      shape: &shape
        - { ramp: 100%, over: 30s }
        - { hold: 15m }
    behavior:
      server: ${targets.sip}
      call: ${meeting.sipUri}
      joinedWhen: media
      redial: { attempts: 100, wait: { uniform: [2s, 5s] }, factor: 1 }

  visitors:
    type: http
    description: Look at the list of meetings, again and again
    load: { endpoints: 20, shape: *shape }
    behavior:
      think: { uniform: [500ms, 1500ms] }
      requests:
        - { name: list meetings, url: '${targets.api}/api/meetings?limit=20' }

scouts: ${vars.scouts}

# Asked before each fault, which is left out when they do not hold, and again after it.
steady:
  http_req_failed: rate<0.01
  http_req_duration: p(95)<500
  sip_mos: p(5)>3.6
steadyOver: 10s

faults:
  zone-gone: { at: 1m30s, for: 2m, partition: all, where: { zone: b }, pick: all, recoverWithin: 2m }
  zones-apart: { after: zone-gone, wait: 30s, for: 5s, blip: { between: [a, b] }, search: { for: 80s } }

thresholds:
  fault_recovery{fault:zone-gone}: max<1m
  fault_dropped_calls{fault:zone-gone}: rate<0.6
  host_cpu{zone:a}: p(95)<0.8

# yaml-language-server: $schema=./scenario.schema.json
#
# A year's outages in half an hour, one after another, while calls are up. It needs a scout on each host of the service, with the labels role (api,
# media) and zone (a, b); scouts/ has a file for each role. Take out what your service has not, and see what is left before you run it:
#   quilt-swarm plan outage-day.yaml --scout scouts/api.yaml --scout scouts/media.yaml

name: outage-day
description: Hardware, software, stores and networks fail, one after another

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
        - { hold: 30m }
    behavior:
      server: ${targets.sip}
      call: ${meeting.sipUri}
      joinedWhen: media
      redial: { attempts: 100, wait: { uniform: [2s, 5s] }, factor: 1 }

  visitors:
    type: http
    description: Look at the list of meetings, again and again
    load: { endpoints: 20, shape: *shape }
    behavior: &visit
      think: { uniform: [500ms, 1500ms] }
      requests:
        - { name: list meetings, url: '${targets.api}/api/meetings?limit=20' }

  crowd:
    type: http
    description: The load spike, ten times the visitors for two minutes
    load:
      endpoints: 200
      shape:
        - { hold: 26m }
        - { spike: 100%, over: 10s, for: 2m }
    behavior: *visit

scouts: ${vars.scouts}

# Asked before each fault, which is left out when they do not hold, and again after it.
steady:
  http_req_failed: rate<0.01
  http_req_duration: p(95)<500
  sip_mos: p(5)>3.6
steadyOver: 10s

faults:
  # To all others, a machine without a network is one without power.
  hardware-gone: { at: 1m30s, for: 1m, partition: all, where: { role: media } }
  switch-gone: { after: hardware-gone, wait: 30s, for: 30s, partition: all, where: { zone: b }, pick: all }
  software-crash: { after: switch-gone, wait: 30s, kill: mixer, where: { role: media } }

  couchbase-gone: { after: software-crash, wait: 30s, for: 30s, dependency: couchbase, where: { role: api }, pick: all }
  zookeeper-gone: { after: couchbase-gone, wait: 30s, for: 30s, dependency: zookeeper, where: { role: api }, pick: all }
  rabbitmq-gone: { after: zookeeper-gone, wait: 30s, for: 30s, dependency: rabbitmq, where: { role: api }, pick: all }
  cassandra-gone: { after: rabbitmq-gone, wait: 30s, for: 30s, dependency: cassandra, where: { role: api }, pick: all }

  leak: { after: cassandra-gone, wait: 30s, for: 2m, memory-leak: { size: 1GB, over: 90s, within: mixer }, where: { role: media } }

  blips-inside: { after: leak, wait: 30s, for: 30s, flap: { down: 2s, up: 8s }, where: { role: media }, pick: 50% }
  blip-between: { after: blips-inside, wait: 30s, for: 5s, blip: { between: [a, b] } }

  # The cascade, at the height of the crowd. Its parts have one time: a later one would be left out for what the first has done.
  cascade-store: { at: 27m, for: 30s, dependency: zookeeper, where: { role: api }, pick: all, recoverWithin: 2m }
  cascade-busy: { at: 27m, for: 30s, cpu-hog: all, where: { role: media }, recoverWithin: 2m }
  cascade-redial: { at: 27m, cut: { share: 30%, groups: callers }, recoverWithin: 2m }

thresholds:
  fault_recovery: max<2m
  fault_recovery{fault:zookeeper-gone}: max<30s
  fault_dropped_calls{fault:zookeeper-gone}: rate<0.01
  fault_dropped_calls{fault:blip-between}: rate<0.01
  host_cpu{role:media}: p(95)<0.8

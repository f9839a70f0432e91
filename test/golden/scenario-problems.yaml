# Everything that can be wrong at once. What validation says of it is in scenario-problems.txt.
name: broken
description: 5
variables:
  target: http://127.0.0.1:8080
  hours: { type: number, required: true }
  1st: x
targets: { api: '${vars.taget}', room: nowhere }
data:
  users: { file: users.csv, unique: true }
  missing: { file: nowhere.csv }
meetings:
  count: 0
  provision: { url: '${targets.api}/m', json: { title: '${meeting.title}' }, captures: { id: 'id[' } }
groups:
  callers:
    type: htp
    load: { endpoints: 10, shape: [{ ramp: 20, ovr: 10s }] }
  viewers:
    type: http
    perMeeting: 2
    meetings: filll
    load:
      shape:
        - { ramp: 100%, over: 10 }
        - { hold: 3s, times: 3 }
        - { spike: 10 }
        - { sawtooth: 5, low: 50, period: 1s, times: 2 }
        - {}
    behavior: { url: '${data.user}', wiat: 1 }
    stay: { exponetial: 3s }
    colour: red
  visitors:
    type: http
    load: { rate: 10, shape: [{ hold: 20s }] }
    data: user
    behavior: { url: '${env.HOME}' }
  members:
    type: http
    load: { endpoints: 5, shape: [{ step: 100%, for: 40s }] }
    data: users
    behavior: { url: '${data.name}' }
  programs:
    type: exec
    load: { endpoints: '${vars.hours}', shape: [{ step: 100%, for: 1s }] }
    behavior: { program: run.sh }
    constraints: [eu]
policies: { onNodeLoss: reasign, onCoordinatorLost: reelect }
deadline: 30s
thresholds:
  http_req_durration: p(95)<200
  calls{group:viewers}: value<5
  http_req_duration: [p(95)<200, 'p(101)<1', 'rate<1', 'p(95)<']
  checks{group:viewrs}: rate>1
  9lives: count<1
seed: -1
name: again

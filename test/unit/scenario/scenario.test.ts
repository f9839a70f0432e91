// Tests scenario validation one mistake at a time. Each case modifies a valid scenario and checks the exact error line
// that the user sees.

import { describe, expect, it } from 'vitest';
import { targetsOf } from '../../../node/plan/allowed-targets.ts';
import { filesOf, parsed, problemLines } from '../../support/scenarios.ts';

const base = `name: base
variables:
  size: 10
targets: { api: 'http://127.0.0.1:8080' }
meetings:
  count: 4
  provision: { url: '\${targets.api}/m', captures: { id: $.id } }
groups:
  viewers:
    type: http
    load:
      endpoints: \${vars.size}
      shape:
        - { ramp: 100%, over: 10s }
        - { hold: 20s }
    behavior: { url: '\${targets.api}/x' }
thresholds:
  http_req_duration{group:viewers}: ['p(95)<200']
`;

/** Returns the base scenario with one string replaced. */
const baseWith = (from: string, to: string): string => {
  expect(base).toContain(from);
  return base.replace(from, () => to);
};

describe('a valid scenario', () => {
  it('is parsed with all defaults filled in', () => {
    const scenario = parsed(base);
    expect(scenario).toMatchObject({
      name: 'base',
      seed: 1,
      variables: { size: '10' },
      targets: { api: 'http://127.0.0.1:8080' },
      meetings: {
        count: 4,
        provision: {
          method: 'POST',
          url: 'http://127.0.0.1:8080/m',
          expect: [[200, 299]],
          captures: { id: '$.id' },
          timeout: 10_000,
        },
        teardown: null,
      },
      policies: { onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'terminate' },
      setupMsMax: 60_000,
      gracefulStopMs: 10_000,
      deadlineMs: 60_000 + 30_000 + 10_000 + 120_000,
      hasDefaultDeadline: true,
      shardEndpoints: null,
    });
    expect(scenario.groups[0]).toMatchObject({
      name: 'viewers',
      meetings: null,
      gracefulStopMs: 10_000,
      costMillicores: 2,
      behavior: { url: 'http://127.0.0.1:8080/x' },
    });
    expect(scenario.groups[0]?.load.segments).toEqual([
      { fromMs: 0, toMs: 10_000, fromLevel: 0, toLevel: 10 },
      { fromMs: 10_000, toMs: 30_000, fromLevel: 10, toLevel: 10 },
    ]);
    expect(scenario.thresholds).toMatchObject([
      { metric: 'http_req_duration', tags: { group: 'viewers' }, limit: 200, abortOnFail: false },
    ]);
    expect(targetsOf(scenario)).toEqual(['127.0.0.1:8080']);
  });

  it('takes variables from the command line, with the type of their default', () => {
    expect(parsed(base, { size: '30' }).groups[0]?.load.segments[0]?.toLevel).toBe(30);
    expect(problemLines(base, { size: 'many' })).toEqual(["-e size  must be a number, not 'many'"]);
  });

  it('converts a variable to a string where a string is expected', () => {
    expect(parsed(baseWith("'${targets.api}/x'", "'${vars.size}'")).groups[0]?.behavior).toEqual({ url: '10' });
  });

  it('sizes groups by their meetings', () => {
    const scenario = parsed(baseWith('    load:\n      endpoints: ${vars.size}', '    perMeeting: 3\n    load:'));
    expect(scenario.groups[0]).toMatchObject({ perMeeting: 3, meetings: 'round-robin' });
    expect(scenario.groups[0]?.load.segments[0]?.toLevel).toBe(12);
  });

  it('supports every policy, stage and distribution', () => {
    const scenario = parsed(
      `${base}policies: { onNodeLoss: { tolerate: 12.5% }, onCoordinatorLoss: reelect }
`.replace(
        '        - { hold: 20s }',
        '        - { step: 5, for: 1s }\n        - { spike: 200%, over: 1s, for: 2s }\n        - { sawtooth: 8, low: 10%, period: 2s, times: 3 }\n    stay: { lognormal: { median: 2s, sigma: 1 } }\n    pause: { uniform: [1s, 2s] }',
      ),
    );
    expect(scenario.policies).toEqual({
      onNodeLoss: { kind: 'tolerate', percent: 12.5 },
      onCoordinatorLoss: 'reelect',
    });
    expect(scenario.groups[0]?.load.segments.map(({ fromLevel, toLevel }) => [fromLevel, toLevel])).toEqual([
      [0, 10],
      [5, 5],
      [5, 20],
      [20, 20],
      [20, 5],
      [1, 8],
      [1, 8],
      [1, 8],
    ]);
    expect(scenario.groups[0]).toMatchObject({
      stay: { distribution: 'lognormal', medianMs: 2000 },
      pause: { distribution: 'uniform', minMs: 1000, maxMs: 2000 },
    });
  });
});

describe('one mistake', () => {
  const rows: [string, string, string, string][] = [
    ['unknown key', 'name: base', 'name: base\nmeeting: 3', 'scenario.yaml:2:1  meeting  is an unknown key  (did you mean meetings?)'],
    [
      'a C-style comment',
      'name: base',
      '// tonight\nname: base',
      'scenario.yaml:1:1  this line has no key, so it continues onto the next line  (a comment begins with #)',
    ],
    ['missing name', 'name: base\n', '', 'scenario.yaml:1:1  name  is missing: it must be text'],
    [
      'unknown type',
      'type: http',
      'type: htp',
      'scenario.yaml:10:11  groups.viewers.type  unknown endpoint type htp  (did you mean http?)',
    ],
    ["k6's setup", 'name: base', 'name: base\nsetup: {}', 'scenario.yaml:2:1  setup.requests  is missing: it must be a list'],
    [
      'bare number for a duration',
      'over: 10s',
      'over: 10',
      'scenario.yaml:14:31  groups.viewers.load.shape[0].over  must be a duration, not 10  (add a unit: 10s)',
    ],
    [
      'no unit',
      'over: 10s',
      "over: '10'",
      'scenario.yaml:14:31  groups.viewers.load.shape[0].over  expected a duration such as 500ms, 2s or 1m30s',
    ],
    [
      'ramp without over',
      ', over: 10s',
      '',
      'scenario.yaml:14:11  groups.viewers.load.shape[0].over  is missing: ramp needs it  (e.g. over: 10s)',
    ],
    [
      'misspelled stage key',
      'over: 10s',
      'ovr: 10s',
      'scenario.yaml:14:25  groups.viewers.load.shape[0].ovr  is an unknown key  (did you mean over?)',
    ],
    [
      'two stages in one',
      '{ hold: 20s }',
      '{ hold: 20s, step: 3 }',
      'scenario.yaml:15:11  groups.viewers.load.shape[1]  combines hold and step in one stage  (each stage is one of ramp, hold, step, spike, sawtooth)',
    ],
    ['zero duration', 'over: 10s', 'over: 0s', 'scenario.yaml:14:31  groups.viewers.load.shape[0].over  must be longer than 0s'],
    ['negative level', 'ramp: 100%', 'ramp: -5', 'scenario.yaml:14:19  groups.viewers.load.shape[0].ramp  must be at least 0'],
    [
      'zero endpoints',
      'size: 10',
      'size: 0',
      'scenario.yaml:12:18  groups.viewers.load.endpoints  is 0, so no endpoint would start  (remove the group instead)',
    ],
    [
      'flat zero',
      'ramp: 100%',
      'ramp: 0%',
      'scenario.yaml:13:7  groups.viewers.load.shape  stays at 0, so no endpoint would start  (add a ramp or a step to 100%)',
    ],
    [
      'rate without stay',
      'endpoints:',
      'rate:',
      'scenario.yaml:12:13  groups.viewers.load.rate  needs a session duration  (add stay: 30s to the group)',
    ],
    [
      'pause without stay',
      '    behavior',
      '    pause: 1s\n    behavior',
      'scenario.yaml:16:12  groups.viewers.pause  needs a session duration  (add stay: 30s to the group)',
    ],
    [
      'two sizes',
      '    load:',
      '    perMeeting: 3\n    load:',
      "scenario.yaml:13:18  groups.viewers.load.endpoints  specifies the amount of load a second time  (set only one of endpoints, rate and the group's perMeeting)",
    ],
    ['too many sessions', 'endpoints: ${vars.size}', 'endpoints: 1000000\n      start: 0', 'too many'],
    [
      'unknown metric',
      'http_req_duration{',
      'http_req_durration{',
      "scenario.yaml:18:3  thresholds['http_req_durration{group:viewers}']  nothing in this scenario emits http_req_durration  (did you mean http_req_duration?)",
    ],
    [
      'wrong aggregation',
      'p(95)<200',
      'rate<200',
      "scenario.yaml:18:38  thresholds['http_req_duration{group:viewers}'][0]  http_req_duration is a trend and has no rate  (a trend has avg, min, max, med, p(N), count)",
    ],
    [
      'unknown group in a tag',
      'group:viewers',
      'group:viewer',
      "scenario.yaml:18:3  thresholds['http_req_duration{group:viewer}']  there is no group viewer  (did you mean viewers?)",
    ],
    [
      'unknown tag',
      'group:viewers',
      'nmae:x',
      "scenario.yaml:18:3  thresholds['http_req_duration{nmae:x}']  http_req_duration has no tag nmae  (did you mean name?)",
    ],
    [
      'a custom tag on a session counter, which has only the group tag, so the threshold could never fail',
      "http_req_duration{group:viewers}: ['p(95)<200']",
      'ep_failed{tier:gold}: count<5\ntags: { tier: gold }',
      "scenario.yaml:18:3  thresholds['ep_failed{tier:gold}']  ep_failed has no tag tier  (known: group)",
    ],
    ['perMeeting without meetings', base.slice(base.indexOf('meetings:'), base.indexOf('groups:')), '', 'no problem here'],
    [
      'unknown variable',
      '${vars.size}',
      '${vars.sice}',
      'scenario.yaml:12:18  groups.viewers.load.endpoints  ${vars.sice} is not defined here  (did you mean ${vars.size}?)',
    ],
    [
      'meeting name without meetings in the group',
      "'${targets.api}/x'",
      "'${targets.api}/${meeting.id}'",
      'scenario.yaml:16:22  groups.viewers.behavior.url  ${meeting.id} is not defined here  (${meeting.NAME} is available only in groups with meetings (perMeeting: or meetings:))',
    ],
    [
      'environment',
      "'${targets.api}/x'",
      "'${env.HOME}'",
      'scenario.yaml:16:22  groups.viewers.behavior.url  ${env.HOME} is not defined here  (the environment is not available to scenarios: declare a variable, and pass it with -e NAME=VALUE or, from the environment, with -e NAME)',
    ],
    [
      'data without a table',
      '    behavior',
      '    data: users\n    behavior',
      'scenario.yaml:16:11  groups.viewers.data  there is no data named users  (none are defined)',
    ],
    [
      'missing data file',
      'meetings:',
      'data: { users: { file: users.csv } }\nmeetings:',
      'scenario.yaml:5:24  data.users.file  file users.csv does not exist',
    ],
    [
      'target without a host',
      'http://127.0.0.1:8080',
      'somewhere',
      "scenario.yaml:4:17  targets.api  'somewhere' does not specify a host and port  (e.g. http://127.0.0.1:8080, 10.0.0.5:5060, or 10.0.0.6:* for media on any port of a host)",
    ],
    [
      'deadline too short',
      'name: base',
      'name: base\ndeadline: 25s',
      'scenario.yaml:2:11  deadline  is 25s, but group viewers runs for 30s  (at least 1m30s leaves time for setup)',
    ],
    [
      'stage longer than the deadline',
      'name: base',
      'name: base\ndeadline: 15s',
      "scenario.yaml:16:11  groups.viewers.load.shape[1]  lasts 20s, longer than the run's deadline of 15s  (shorten it, or raise deadline)",
    ],
    [
      'unknown behavior key',
      "{ url: '${targets.api}/x' }",
      "{ url: '${targets.api}/x', wiat: 3 }",
      'scenario.yaml:16:42  groups.viewers.behavior.wiat  is an unknown key  (did you mean wait?)',
    ],
    [
      'missing behavior',
      "    behavior: { url: '${targets.api}/x' }\n",
      '',
      'scenario.yaml:9:3  groups.viewers.behavior.url  is missing: it must be text',
    ],
    ['duplicate key', 'name: base', 'name: base\nname: again', 'scenario.yaml:2:1  duplicate key  (keep one of them)'],
    [
      'policy',
      'name: base',
      'name: base\npolicies: { onNodeLoss: reasign }',
      "scenario.yaml:2:25  policies.onNodeLoss  must be reassign or fail or a map of keys, not 'reasign'  (did you mean reassign?)",
    ],
    ['tags given as a list', 'name: base', 'name: base\ntags: [a]', 'scenario.yaml:2:7  tags  must be a map of names, not a list'],
  ];
  it.each(rows.filter(([, , , line]) => line.startsWith('scenario.yaml')))('%s', (_name, from, to, line) => {
    expect(problemLines(baseWith(from, to))).toEqual([line]);
  });

  it('more sessions than can be planned', () => {
    const text = baseWith('endpoints: ${vars.size}', 'endpoints: 1000000').replace('    behavior', '    stay: 100ms\n    behavior');
    expect(problemLines(text)[0]).toMatch(
      /^scenario.yaml:11:5 {2}groups.viewers.load {2}creates about [\d,]+ endpoint sessions, more than the limit of 5,000,000/,
    );
  });

  it('perMeeting without meetings', () => {
    const text = baseWith(base.slice(base.indexOf('meetings:'), base.indexOf('groups:')), '').replace(
      '    load:\n      endpoints: ${vars.size}',
      '    perMeeting: 3\n    load:',
    );
    expect(problemLines(text)).toEqual([
      'scenario.yaml:8:5  groups.viewers.perMeeting  needs meetings, but the scenario has none  (add meetings: {count: 10}, or set load.endpoints)',
    ]);
  });

  it('undeclared and missing variables, without follow-on errors', () => {
    expect(problemLines(baseWith('size: 10', 'size: { type: number }'), { sise: '1' })).toEqual([
      '-e sise  is not a variable of this scenario  (did you mean size?)',
      'scenario.yaml:3:3  variables.size  has no value  (pass -e size=VALUE, or give it a default)',
    ]);
  });

  it('references in before and after requests that cannot have a value yet', () => {
    const call = (url: string, extraYaml = ''): string => `{ url: 'http://a/${url}'${extraYaml} }`;
    const behavior = [
      `before: [${call('${captured.later}')}, ${call('${captured.own}', ', captures: { own: $.a }')}, ${call('${captured.own}${message.id}')}]`,
      `requests: [${call('${captured.own}', ', captures: { later: $.b }')}]`,
      `after: [${call('${captured.later}')}, ${call('${captured.last}', ', captures: { last: $.c }')}]`,
    ].join(', ');
    const unknown = problemLines(baseWith("{ url: '${targets.api}/x' }", `{ ${behavior} }`)).filter((line) => line.includes('${'));
    expect(unknown.map((line) => /behavior\.(.*?)\.url {2}(.*?) is/.exec(line)?.slice(1))).toEqual([
      ['before[0]', '${captured.later}'],
      ['before[1]', '${captured.own}'],
      ['before[2]', '${message.id}'],
      ['after[1]', '${captured.last}'],
    ]);
    expect(unknown[0]).toContain('no earlier request or message captures it');
  });

  it('an error from the check of the endpoint type, reported at its key', () => {
    const text = baseWith('type: http', 'type: exec')
      .replace("{ url: '${targets.api}/x' }", '{ program: run.py }')
      .replace("http_req_duration{group:viewers}: ['p(95)<200']", 'calls: value<5');
    expect(problemLines(text)).toEqual(['scenario.yaml:16:26  groups.viewers.behavior.program  there is no run.py  (paths are relative)']);
    expect(parsed(text, {}, filesOf({ 'run.py': '' })).files).toEqual(['run.py']);
  });
});

describe('data rows', () => {
  const withData = (extraYaml: string): string =>
    baseWith('meetings:', `data: { users: { file: users.csv${extraYaml} } }\nmeetings:`)
      .replace('    behavior', '    data: users\n    behavior')
      .replace('/x', '/${data.user}');
  const rows = (count: number): string => `user\n${Array.from({ length: count }, (_, index) => `u${index}`).join('\n')}\n`;

  it('are reused unless they must be unique', () => {
    expect(parsed(withData(''), {}, filesOf({ 'users.csv': rows(2) })).groups[0]?.data?.rows).toHaveLength(2);
  });
  it('must be sufficient if they are unique', () => {
    expect(problemLines(withData(', unique: true'), {}, filesOf({ 'users.csv': rows(9) }))).toEqual([
      'scenario.yaml:17:11  groups.viewers.data  needs 10 unique rows, but users.csv has 9 left  (add rows, lower the load, or remove unique)',
    ]);
    expect(problemLines(withData(', unique: true'), {}, filesOf({ 'users.csv': rows(10) }))).toEqual([]);
  });
  it('are not shared between two groups', () => {
    const text = `${withData(', unique: true').split('thresholds:')[0]}  others:\n    type: http\n    data: users\n    load: { endpoints: 3, shape: [{ step: 100%, for: 1s }] }\n    behavior: { url: 'http://127.0.0.1:8080' }\n`;
    expect(parsed(text, {}, filesOf({ 'users.csv': rows(13) })).groups.map(({ dataRowFirst }) => dataRowFirst)).toEqual([0, 10]);
    expect(problemLines(text, {}, filesOf({ 'users.csv': rows(12) }))[0]).toContain(
      'groups.others.data  needs 3 unique rows, but users.csv has 2 left  (earlier groups use 10)',
    );
  });
  it('report errors with their line number', () => {
    expect(problemLines(withData(''), {}, filesOf({ 'users.csv': 'user\na\nb,c\n' }))[0]).toContain(
      'data.users.file  users.csv:3 has 2 fields, but the header has 1',
    );
  });
  it('report references to unknown columns', () => {
    expect(problemLines(withData('').replace('data.user}', 'data.usr}'), {}, filesOf({ 'users.csv': rows(1) }))[0]).toContain(
      '${data.usr} is not defined here  (did you mean ${data.user}?)',
    );
  });
});

describe('malformed input', () => {
  it.each([
    ['', 'a scenario must be a map of keys'],
    ['- 1', 'a scenario must be a map of keys'],
    ['42', 'a scenario must be a map of keys'],
    ['a: [', 'scenario.yaml:1:'],
    ['a: b: c', 'scenario.yaml:1:'],
    ['a: { b: ${vars.x} }', "within { } quote it: '${...}'"],
    ['description: 0049171', "quote it: '0049171'"],
    ['a: !!js/function x', 'a value begins with !, which marks a tag'],
    ['a: 1\n\tb: 2', 'indent with spaces'],
    ['a: 1\n---\nb: 2', 'a file holds one scenario'],
    ['['.repeat(100_000), 'the file is nested too deeply'],
    [
      `a: &a [${'x,'.repeat(9)}x]\nb: &b [${'*a,'.repeat(9)}*a]\nc: &c [${'*b,'.repeat(9)}*b]\nd: [${'*c,'.repeat(999)}*c]`,
      'expand the file to more than 1,000,000 values',
    ],
    [`# ${'x'.repeat(1024 * 1024)}`, 'larger than 1 MiB'],
    ['__proto__: { polluted: 1 }\nname: x\ngroups: { a: { type: constructor } }', '__proto__  is an unknown key'],
  ])('%.30s', (text, expectedText) => {
    const lines = problemLines(text);
    expect(lines.join('\n')).toContain(expectedText);
    expect(lines.length).toBeLessThan(25);
    expect(({} as Record<string, unknown>).polluted).toBeUndefined();
  });
});

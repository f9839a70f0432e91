// Tests the validation of `setup:` and `teardown:`, and what they add to the plan.

import { describe, expect, it } from 'vitest';
import { createRunValues, withValueSource } from '../../../node/api/value-source.ts';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { endpointType } from '../../../node/endpoints/http/index.ts';
import { targetsOf } from '../../../node/plan/allowed-targets.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { compileTemplate } from '../../../node/plan/template.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

const GROUPS = `groups:
  users: { type: http, load: { endpoints: 1, shape: [{ step: 1, for: 10s }] }, behavior: { requests: [{ url: 'http://load/' }] } }
`;
const parse = (sections: string) => parseScenario(`name: a\n${sections}\n${GROUPS}`, 'a.yaml', { endpointTypes: [endpointType] });

function valid(sections: string) {
  const result = parse(sections);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value;
}

describe('setup and teardown', () => {
  it('add their hosts to the targets, and the time of a teardown to the plan and the deadline', () => {
    const plain = valid('');
    const both = valid("setup: { baseUrl: 'http://up', requests: [{ url: /a }] }\nteardown: [{ url: 'http://down/' }]");
    expect(targetsOf(both)).toEqual(['down:80', 'load:80', 'up:80']);
    expect(makePlan(plain)).not.toHaveProperty('setup');
    expect(makePlan(valid("setup: [{ url: 'http://up/' }]")).setup).toEqual({ teardownMsMax: 0 });
    expect(makePlan(both).setup).toEqual({ teardownMsMax: 60_000 });
    expect(both.deadlineMs - plain.deadlineMs).toBe(60_000);
  });

  it('find secrets by name, by use, and in lists of secrets', () => {
    const { secrets } = valid(`setup:
  - { url: 'http://up/', auth: { basic: { user: a, password: hunter2hunter2 } }, captures: { id: $.id, grant: $.value } }
  - { forEach: 2, url: 'http://up/', captures: { token: $.token }, collect: { all: '\${captured.token}', ids: '\${captured.id}' } }
teardown: [{ url: 'http://up/', auth: { bearer: '\${setup.grant}' } }]`);
    expect(secrets.setup).toEqual(['grant', 'token', 'all']);
    expect(secrets.values).toContain('hunter2hunter2');
  });

  it.each([
    ["setup: [{ url: 'http://up/', methd: POST }]", /^a.yaml:2:30 {2}setup\[0\].methd {2}is an unknown key/],
    ['setup: { requests: [{ url: /a }] }', /^a.yaml:2:\d+ {2}setup.requests\[0\].url {2}not an http\(s\) URL/],
    ["setup: { requests: [{ url: 'http://up/' }], every: 1s }", /setup.every {2}is an unknown key/],
    ["teardown: [{ url: 'http://up/${setup.id}' }]", /\$\{setup.id\} is not defined here {2}\(.* is a capture of the top-level setup/],
    ["teardown: [{ url: 'http://up/${random.pick(setup.ids)}' }]", /uses \$\{setup.ids\}, which is not defined here/],
    [
      "meetings: { count: 1, provision: [{ url: 'http://up/${captured.id}' }, { url: 'http://up/', captures: { id: $.id } }] }",
      /meetings.provision\[0\].url {2}\$\{captured.id\} is not defined here/,
    ],
  ])('reject %s', (sections, problem) => {
    const result = parse(sections);
    expect(result.ok ? 'valid' : renderProblems(result.problems)).toMatch(problem);
  });

  it('let a template pick an item of a list, and nothing from an empty one', () => {
    const template = compileTemplate('${random.pick(setup.rooms)}');
    const run = createRunValues({ seed: 1 }, () => 0);
    const picks = (list: string): Set<string | undefined> => {
      const values = withValueSource({ 'setup.rooms': list }, run, { reportGeneratorError: () => {} }, []);
      return new Set(Array.from({ length: 50 }, () => template.render(values)));
    };
    expect(picks('["a",7]')).toEqual(new Set(['a', '7']));
    expect(picks('[]')).toEqual(new Set([undefined]));
  });
});

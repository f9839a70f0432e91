// Tests the errors for files from other tools that are given in place of a scenario.

import { expect, it } from 'vitest';
import { foreignFileProblem, importScenario } from '../../../../node/scenario/import/import-scenario.ts';

it.each([
  ['visit.har', '{"log": {"entries": []}}', 'is a HAR file, not a scenario', 'convert it with quilt-swarm new --from visit.har'],
  ['a.json', `{"log": {"title": "from 'k6'"}}`, 'is a HAR file, not a scenario', 'convert it with quilt-swarm new --from a.json'],
  ['visit.har', '', 'is a HAR file, not a scenario', 'convert it with quilt-swarm new --from visit.har'],
  ['a.sh', '#!/bin/sh\n\ncurl http://h/', 'is a file of curl commands, not a scenario', 'convert it with quilt-swarm new --from a.sh'],
])('%s must be converted to a scenario first', (name, text, message, hint) => {
  expect(foreignFileProblem({ name, text })).toEqual({ code: 'QUILT_IMPORT', file: name, message, hint });
});

it.each([
  ['k6.js', "import http from 'k6/http';\nexport default function () {}", 'a k6 script'],
  ['plan.jmx', '<?xml version="1.0"?>\n<jmeterTestPlan version="1.2">', 'a JMeter test plan'],
  ['Basic.scala', 'import io.gatling.core.Predef._', 'a Gatling simulation'],
  ['locustfile.py', 'import time\nfrom locust import HttpUser', 'a Locust file'],
  ['load.yml', 'config:\n  target: http://h\nscenarios:\n  - flow: []', 'an Artillery script'],
  ['api.yaml', '# Try it with curl \nopenapi: 3.1.0\npaths: {}', 'an OpenAPI description'],
  ['api.json', '{\n  "swagger": "2.0"}', 'an OpenAPI description'],
  ['shop.json', '{"info": {"_postman_id": "1", "name": "curl shop"}}', 'a Postman collection'],
])('%s is recognized, and the hint suggests an alternative', (name, text, toolFile) => {
  const hint = expect.stringContaining('quilt-swarm new --from');
  expect(foreignFileProblem({ name, text })).toMatchObject({ message: `is ${toolFile}, not a scenario`, hint });
  expect(importScenario({ name, text })).toMatchObject({
    ok: false,
    problems: [{ message: `is ${toolFile}, which cannot be imported`, hint }],
  });
});

it('a k6 script is pointed to the command that runs it', () => {
  expect(foreignFileProblem({ name: 't.js', text: "import http from 'k6/http';" })?.hint).toMatch(
    /quilt-swarm run SCRIPT\.js --target URL/,
  );
});

it.each([
  ['Postman', '{"info": {"_postman_id": "1"}}'],
  ['OpenAPI', 'openapi: 3.1.0'],
])('the refusal of %s names its recipe', (heading, text) => {
  expect(foreignFileProblem({ name: 'a', text })?.hint).toContain(`@apideck/postman-to-k6, as "${heading}" in docs/start/migrating.md`);
});

it('an invalid scenario is not mistaken for another format that it mentions', () => {
  expect(foreignFileProblem({ name: 'a.yaml', text: '# like curl http://h/\nname: a\ngruops: {}\n# from k6' })).toBeNull();
});

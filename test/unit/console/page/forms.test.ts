// Tests the parsing of the console's forms for a new scenario and for the total load.

import { describe, expect, it } from 'vitest';
import { parseLoadForm, toLoadForm } from '../../../../node/console/page/src/catapult/load-form.ts';
import {
  emptyForm,
  fieldForKey,
  fileNameForUrl,
  isCurlCommand,
  scenarioFileName,
  toNewScenarioRequest,
  validateNewScenario,
} from '../../../../node/console/page/src/catapult/new-scenario.ts';
import { parseTotalLoadArgs, totalLoadArgs } from '../../../../node/console/server/run-arguments.ts';

describe('a new scenario', () => {
  it.each([
    ['http://127.0.0.1:8080/api', '127-0-0-1-8080.yaml'],
    ['https://ann:secret@my-service.example', 'my-service-example.yaml'],
    ['sip:100@pbx.example;transport=tcp', 'pbx-example.yaml'],
    ["curl 'https://my-service.example/x' \\\n  -H 'a: b'", 'my-service-example.yaml'],
    ['my-service', ''],
  ])('gets a file name from its address: %j', (address, file) => {
    expect(fileNameForUrl(address)).toBe(file);
  });

  it('builds the request and reports invalid fields', () => {
    const form = { ...emptyForm, address: ' http://a/ ', people: '50', minutes: '0.5', file: 'mine' };
    expect([validateNewScenario(form), toNewScenarioRequest(form)]).toEqual([
      {},
      { path: 'mine.yaml', address: 'http://a/', endpoints: 50, forMs: 30_000 },
    ]);
    expect(scenarioFileName(emptyForm)).toBe('scenario.yaml');
    expect(Object.keys(validateNewScenario({ address: ' ', people: '1.5', minutes: '-1', file: null }))).toEqual([
      'address',
      'people',
      'minutes',
    ]);
    expect([isCurlCommand(' curl http://a'), isCurlCommand('http://curl/')]).toEqual([true, false]);
    expect(['body.address', 'body.path', 'body.forMs', 'body', ''].map(fieldForKey)).toEqual(['address', 'file', 'minutes', null, null]);
  });
});

describe('the total load', () => {
  it.each([
    [['50', null, null], { endpoints: 50 }],
    [[null, '2.5', '1h30m'], { rate: 2.5, forMs: 5_400_000 }],
    [['', ' ', '2'], { forMs: 120_000 }],
    [[null, null, null, '46'], { meetings: 46 }],
  ])('round-trips between form, request and arguments: %j', ([endpoints = null, rate = null, length = null, meetings = null], total) => {
    expect(parseLoadForm({ endpoints, meetings, rate, length })).toEqual({ total, invalidFields: [] });
    expect(parseLoadForm(toLoadForm(total))).toEqual({ total, invalidFields: [] });
    expect(parseTotalLoadArgs(['a.yaml', ...totalLoadArgs(total)])).toEqual(total);
  });

  it('overrides nothing if the form is empty, and reports invalid values', () => {
    expect(parseLoadForm(toLoadForm())).toEqual({ invalidFields: [] });
    expect(parseLoadForm({ endpoints: '0', meetings: '1.5', rate: 'x', length: '-1' })).toEqual({
      invalidFields: ['endpoints', 'meetings', 'rate', 'length'],
    });
    expect(parseTotalLoadArgs(['a.yaml', '--users=7'])).toEqual({ endpoints: 7 });
    expect(parseTotalLoadArgs(['a.yaml', '-n', '2'])).toBeUndefined();
  });
});

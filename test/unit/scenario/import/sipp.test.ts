// Tests the import of a SIPp XML scenario as a group that runs it. The required command-line options are inferred from
// the keywords in the file.

import { describe, expect, it } from 'vitest';
import type { SippOptions } from '../../../../node/endpoints/sipp/options.ts';
import { importScenario } from '../../../../node/scenario/import/import-scenario.ts';
import type { ImportSource } from '../../../../node/scenario/import/importer.ts';
import { imported } from '../../../support/web/imported-scenario.ts';

const xml = (...steps: string[]): string => `<?xml version="1.0"?>\n<!-- [field9] -->\n<scenario name="x">${steps.join('\n')}</scenario>`;
const INVITE = '<send><![CDATA[\nINVITE sip:[service]@[remote_ip]:[remote_port] SIP/2.0\nCall-ID: [call_id]\n[last_Via:]\n]]></send>';
const read = (text: string, beside: ImportSource['beside'] = []) => {
  const { options, ...rest } = imported(text, { name: 'calls/my-call.xml', beside });
  return { ...rest, options: options as unknown as SippOptions };
};
const table = (name: string, text: string) => ({ name, text });

it('a plain call needs only its server', () => {
  const { options, notes, needsSource } = read(xml(INVITE));
  expect(options).toMatchObject({ server: '127.0.0.1:5060', scenario: './calls/my-call.xml', inject: [], user: 'service', keys: {} });
  expect([needsSource, notes.length]).toEqual([true, 1]);
});

it('values from -key, -au, -ap and -d become placeholders', () => {
  const { options, notes } = read(xml(INVITE, '<pause/>', '<send>X: [room]\n[authentication]</send>'));
  expect(options).toMatchObject({ keys: { room: '' }, auth: { user: 'user' }, calls: { length: 5000 } });
  expect(notes.join()).toMatch(/\[room\].*-ap/);
  expect(
    read(xml(INVITE, '<pause milliseconds="3"/>', '<send>[authentication username=a password=b]</send>')).options.auth,
  ).toBeUndefined();
});

describe('users', () => {
  const fields = xml(INVITE, '<send>[field0] [field1]</send>');
  it.each<[string, ImportSource['beside'], string[]]>([
    [
      'come from the only suitable CSV file',
      [table('calls/a.csv', 'name,x\n1,2'), table('calls/b.csv', 'SEQUENTIAL\nann;one')],
      ['./calls/b.csv'],
    ],
    [
      "come from the CSV file with the scenario's name",
      [table('calls/my-call.csv', 'RANDOM\r\nann;one'), table('calls/b.csv', 'USER\nann;one')],
      ['./calls/my-call.csv'],
    ],
  ])('%s', (_, beside, inject) => {
    const { options, notes } = read(fields, beside);
    expect(options.inject).toEqual(inject);
    expect(notes[0]).toContain('users are read from');
  });
  it.each<[string, ImportSource['beside']]>([
    ['among several candidates', [table('calls/a.csv', 'USER\na;b'), table('calls/b.csv', 'USER\na;b')]],
    ['with too few columns', [table('calls/a.csv', 'SEQUENTIAL\nann')]],
  ])('are not chosen %s, which both the import and validation report', (_, beside) => {
    const result = importScenario({ name: 'calls/my-call.xml', text: fields, beside });
    expect(result.ok && result.value.notes[0]).toContain('a CSV file with 2 columns');
    expect(() => read(fields, beside)).toThrow('uses [field1], but there is no injection file');
  });
  it('come from the file that the XML names', () => {
    const named = xml(INVITE, '<send>[field0 file="people.csv"]</send>');
    expect(read(named, [table('calls/people.csv', 'SEQUENTIAL\nann')]).options.inject).toEqual(['./calls/people.csv']);
    expect(read(named).notes[0]).toContain('calls/people.csv');
  });
});

it.each([
  [xml('<recv request="INVITE"/>', '<send>x</send>'), /^only waits for calls/],
  [xml('<sendCmd>x</sendCmd>', INVITE), /3PCC/],
  [xml(''), /^sends no messages/],
])('rejects a scenario that generates no load', (text, message) => {
  expect(importScenario({ name: 'x.xml', text })).toMatchObject({ ok: false, problems: [{ message: expect.stringMatching(message) }] });
});

// Tests how the SIP endpoint turns values from a data file into valid SIP requests and DTMF digits.

import { expect, it } from 'vitest';
import { compileSip } from '../../../../node/endpoints/sip/compile.ts';
import { optionsSchema } from '../../../../node/endpoints/sip/options.ts';

const options = optionsSchema.parse({
  server: 'sip:pbx.example.test',
  from: 'sip:${data.name}@example.test',
  call: 'sip:${data.phone}@${meeting.host}',
  displayName: '${data.name}',
  pin: { digits: '${data.pin}#' },
  headers: { 'X-Note': '${data.note}' },
  do: [{ dtmf: '${data.pin}' }, { talk: '1s' }],
});
const values = {
  'data.name': 'ann@corp.test',
  'data.phone': '+49 (171) 123-4567',
  'data.pin': '123 456-789',
  'data.note': 'one\r\ntwo',
  'meeting.host': 'bridge.example.test',
};

it('normalizes users, phone numbers, PINs and header values', () => {
  const { from, call, displayName, headers, behavior } = compileSip(options);
  expect(from.render(values)).toBe('sip:ann%40corp.test@example.test');
  expect(call?.render(values)).toBe('sip:+491711234567@bridge.example.test');
  expect(displayName.render(values)).toBe('ann@corp.test');
  expect(headers.map(([name, value]) => [name, value.render(values)])).toEqual([['X-Note', 'one two']]);
  expect(behavior.pin?.digits.render(values)).toBe('123456789#');
  expect(behavior.steps.map((step) => (step.kind === 'dtmf' ? step.digits.render(values) : step.kind))).toEqual(['123456789', 'talk']);
});

it('uses a complete URI from a data file unchanged', () => {
  const renderUri = (call: string): string | undefined =>
    compileSip({ ...options, call }).call?.render({ 'data.uri': 'sip:a b@h', 'data.rest': 'ann@h;x=1', 'data.phone': '+49 171 1' });
  expect(renderUri('${data.uri}')).toBe('sip:a b@h');
  expect(renderUri('sip:${data.rest}')).toBe('sip:ann@h;x=1');
  expect(renderUri('tel:${data.phone}')).toBe('tel:+491711');
});

// How the sip endpoint type adapts transfers and rejections for `run --once`.

import { expect, it } from 'vitest';
import { endpointType } from '../../../../node/endpoints/sip/index.ts';
import { optionsSchema } from '../../../../node/endpoints/sip/options.ts';
import { fixedWait } from '../../../../node/plan/short-waits.ts';

it('talks before a transfer, shortens its consultation, and expects no rejection', () => {
  const to = 'sip:carol@sut.test';
  const behavior = { server: 'sip:sut.test', call: 'sip:bob@sut.test', expectRejections: [486], do: [{ transfer: { to, consult: '5m' } }] };
  const { options } = endpointType.once!(optionsSchema.parse(behavior), 3000);
  const talk = { talk: fixedWait(3000) };
  expect(options.do).toEqual([talk, { transfer: { to, consult: fixedWait(1000) } }, talk, { leave: true }]);
  expect(options.expectRejections).toBeUndefined();
});

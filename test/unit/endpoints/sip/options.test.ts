// Tests the combinations of SIP options that validation refuses.

import { expect, it } from 'vitest';
import type { ValidationEnvironment } from '../../../../node/api/endpoint.ts';
import { endpointType } from '../../../../node/endpoints/sip/index.ts';

it.each([
  [{ media: { dtmf: 'inband' }, delayedOffer: true }, []],
  [{ media: { dtmf: 'inband', audio: { codec: 'PCMA', accept: ['G722'] } } }, ['media.dtmf']],
  [{ delayedOffer: true, reliableProvisional: true }, ['delayedOffer']],
  [{ delayedOffer: true, pin: { digits: '1', early: true } }, ['delayedOffer']],
])('%j has problems with %j', (behavior, keys) => {
  const options = endpointType.options.parse({ server: 'sip:127.0.0.1', call: 'sip:1@127.0.0.1', ...behavior });
  expect(endpointType.check?.(options, {} as ValidationEnvironment).map(({ key }) => key)).toEqual(keys);
});

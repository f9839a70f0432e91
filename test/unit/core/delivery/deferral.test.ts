// Tests deferred window delivery. While a large swarm without dedicated voters starts, nodes hold back their windows to
// keep load off the seed.

import { expect, it } from 'vitest';
import { EMPTY_VIEW } from '../../../../node/core/delivery/messages.ts';
import { createSender, type SenderState, stepSender } from '../../../../node/core/delivery/sender.ts';

const VIEW = { ...EMPTY_VIEW, coordinator: 'seed', aggregators: ['voter'], isMerging: true };

/** Returns a deferring sender that has closed one window per second for 20 seconds. */
function deferringSender(): SenderState {
  const sender = createSender(0, 0);
  stepSender(sender, { type: 'view', view: { ...VIEW, isDeferring: true } }, 0);
  for (let number = 1; number <= 20; number++) expect(stepSender(sender, { type: 'window-closed', number }, 1000 * number)).toEqual([]);
  return sender;
}

it('offers the deferred windows together with the first one after the start', () => {
  const sender = deferringSender();
  stepSender(sender, { type: 'view', view: VIEW }, 20_500);
  const [offer] = stepSender(sender, { type: 'window-closed', number: 21 }, 21_000);
  expect(offer).toMatchObject({ to: 'voter', header: { isFirstOffer: true }, ranges: [{ first: 1, last: 21 }] });
});

it('delivers them raw when it closes no further window, and then never offers them for merging', () => {
  const sender = deferringSender();
  const [poll] = stepSender(sender, { type: 'tick' }, sender.wakeAtMs);
  const ack = { type: 'ack', serial: poll!.header.serial, upTo: 0, missing: [{ first: 1, last: 20 }], credit: 100 } as const;
  const [raw] = stepSender(sender, { type: 'ack', from: 'seed', ack }, 22_000);
  expect(raw).toMatchObject({ to: 'seed', header: { isFirstOffer: false }, ranges: [{ first: 1, last: 20 }] });
  stepSender(sender, { type: 'view', view: VIEW }, 22_500);
  const [offer] = stepSender(sender, { type: 'window-closed', number: 21 }, 23_000);
  expect(offer?.ranges).toEqual([{ first: 21, last: 21 }]);
});

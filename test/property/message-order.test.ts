// The order in which messages arrive does not change how many were delivered.

import { expect, it } from 'vitest';
import { cases, fc } from '../support/fast-check.ts';
import { createListenerFixture } from '../support/listener-fixture.ts';

const INTERVAL_MS = 100;
const DELAY_MS_MAX = 1900;

/** For each sender and message, the delay of every copy that arrives. A lost message has none. */
const senders = fc.array(
  fc.array(fc.array(fc.oneof(fc.constant(0), fc.nat(DELAY_MS_MAX)), { maxLength: 2 }), { maxLength: 30, size: 'max' }),
  { minLength: 1, maxLength: 3 },
);

function copiesOf(delaysMs: number[][][]) {
  const copies = delaysMs.flatMap((messages, sender) =>
    messages.flatMap((delays, number) =>
      delays.map((delayMs) => ({ sender, number, sentMs: number * INTERVAL_MS, atMs: number * INTERVAL_MS + delayMs })),
    ),
  );
  return copies.sort((left, right) => left.atMs - right.atMs);
}

it('counts each message once, and only real loss, in any order of arrival', async () => {
  const property = fc.property(senders, fc.boolean(), async (delaysMs, broadcast) => {
    const fixture = createListenerFixture({ delivery: { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', broadcast } });
    await fixture.connectListeners();
    const copies = copiesOf(delaysMs);
    for (const { sender, number, sentMs, atMs } of copies) {
      await fixture.clock.advance(atMs - fixture.clock.nowMs());
      fixture.flush();
      fixture.broadcast([0], `s${sender}.${number}`, sentMs);
    }
    const audience = await fixture.deliveryCounts();
    fixture.flush();

    const expected = { delivered: 0, lost: 0, reordered: 0 };
    for (const sender of delaysMs.keys()) {
      const numbers = [...new Set(copies.filter((copy) => copy.sender === sender).map(({ number }) => number))];
      if (numbers.length === 0) continue;
      expected.delivered += numbers.length;
      expected.lost += Math.max(...numbers) - Math.min(...numbers) + 1 - numbers.length;
      expected.reordered += numbers.filter((number, index) => number < Math.max(...numbers.slice(0, index))).length;
    }
    expect({
      delivered: fixture.total('ws_delivery_ratio true'),
      lost: fixture.total('ws_delivery_ratio false'),
      reordered: fixture.total('ws_msgs_reordered'),
    }).toEqual(expected);
    expect(fixture.samples.ws_delivery ?? []).toHaveLength(expected.delivered);
    expect(audience).toEqual(broadcast ? [expected.delivered, expected.lost] : [0, 0]);
  });
  await fc.assert(property, cases(200, 68));
});

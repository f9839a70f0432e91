// Tests which identifier the example of an H.323 terminal offers.

import { expect, it } from 'vitest';
import { encodePer } from '../../../../node/protocols/h323/codec/per/codec.ts';
import { RasMessage } from '../../../../node/protocols/h323/codec/ras.ts';
import { H323History } from '../../../../node/protocols/h323/history.ts';
import { ladder } from '../../../../node/results/present/examples/ladder.ts';
import { recordedSession } from '../../../support/results/recorded-session.ts';

it('names the terminal, and no call that has ended, when its registration fails', () => {
  const calls = new Set<string>();
  const history = new H323History({ calls, init: { aliases: [{ kind: 'name', text: 'room-7' }] } });
  const { addHistory, example } = recordedSession();
  const identifiers = () => example().identifiers.map(({ value }) => value);
  const path = { protocol: 'ras', remote: { host: '10.0.0.1', port: 1719 } } as const;
  addHistory(history);
  history.call = { callId: Uint8Array.of(0xca, 0x11) };
  history.add(1, 'received', encodePer(RasMessage, { disengageConfirm: { requestSeqNum: 1 } }), path);
  expect(identifiers()).toEqual(['ca11']);

  const registrationReject = { requestSeqNum: 2, protocolIdentifier: '0.0.8.2250.0.7', rejectReason: { invalidRevision: null } };
  for (const atMs of [2, 3]) history.add(atMs, 'received', encodePer(RasMessage, { registrationReject }), path);
  expect(identifiers()).toEqual(['room-7']);
  expect(JSON.stringify(ladder(example()))).toContain('RAS registrationReject (invalidRevision), retransmitted');
  calls.add('a call in progress');
  expect(identifiers()).toEqual(['room-7', 'ca11']);
});

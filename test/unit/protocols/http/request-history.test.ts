// Tests which requests, identifiers and bodies of a session reach its example.

import { expect, it } from 'vitest';
import type { TraceMessage } from '../../../../node/base/trace/trace.ts';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { RequestHistory } from '../../../../node/protocols/http/history/request-history.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const createHistory = (keepsBodies = false) => RequestHistory.of({ keepsBodies, addHistory() {} })!;

/** The letter is the request's ID and path. A capital letter gets the status 500. */
function exchangeOf(letter: string, body?: string): HttpExchange {
  const exchange = new HttpExchange(new ManualClock(0), { onExchangeEnd() {} });
  const request = { origin: 'http://host', path: `/${letter.toLowerCase()}`, method: 'GET', headers: [], body };
  const options = { nowMs: 0, dueMs: 0, deadlineMs: 1000, redirects: 0, body: 'count', memory: null } as const;
  exchange.start({ dispatch: () => exchange.sent({ abort() {} }) }, request, [], options);
  exchange.begin(/[A-Z]/.test(letter) ? 500 : 200, () => ({ 'x-request-id': letter }), 0);
  exchange.end();
  return exchange;
}

function exampleOf(history: RequestHistory) {
  const example = { sent: [] as TraceMessage[], notes: [] as string[], ids: [] as string[], omitted: 0 };
  history.writeHistory({
    traceAt: () => (event) => {
      if (event.kind === 'state') example.notes.push(event.text);
      if (event.kind === 'message' && event.direction === 'sent') example.sent.push(event);
    },
    identify: (_, value) => void example.ids.push(value),
    omit(count) {
      example.omitted += count;
    },
    address() {},
    mask() {},
  });
  return { ...example, paths: example.sent.map(({ summary }) => summary.at(-1)).join('') };
}

it.each<[string, string, number, string[]]>([
  ['abcdefghij', 'cdefghij', 4, []],
  ['abbbbbc', 'abbc', 6, ['3 requests not kept']],
  ['bbBb', 'bbbb', 0, []],
])('of the requests %s, keeps %s and identifies the last', (letters, paths, omitted, notes) => {
  const history = createHistory();
  for (const letter of letters) history.add(exchangeOf(letter));
  expect(exampleOf(history)).toMatchObject({ paths, omitted, notes, ids: [letters.at(-1)] });
});

it.each<[number, string[]]>([
  [0, []],
  [1, ['b']],
])('never gives the selected request %i the ID of another', (requestNumber, ids) => {
  const history = createHistory();
  for (const letter of 'abcdefghi') history.add(exchangeOf(letter));
  history.select(requestNumber);
  expect(exampleOf(history).ids).toEqual(ids);
});

it('keeps a briefly added request only if it is stored or is the latest', () => {
  const history = createHistory();
  history.addBriefly(exchangeOf('a'));
  history.storeLatest();
  for (const letter of 'bc') history.addBriefly(exchangeOf(letter));
  expect(exampleOf(history)).toMatchObject({ paths: 'ac', omitted: 2, ids: ['c'] });
});

it.each([
  [false, false, false],
  [true, true, false],
  [true, false, true],
])('with bodies enabled: %s, and a secret body: %s, shows the body: %s', (keepsBodies, isSecret, isShown) => {
  const history = createHistory(keepsBodies);
  history.addBriefly(exchangeOf('a', 'password'), isSecret);
  expect(exampleOf(history).sent.map(({ body, bodyBytes }) => [body !== undefined, bodyBytes])).toEqual([[isShown, 8]]);
});

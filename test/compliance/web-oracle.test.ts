// Runs the same journeys with the http endpoint type, Chromium and curl against one server that records the requests.
// The server must see the same requests, except for the differences that are listed below with their reasons.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../support/prerequisites.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { launchChromium } from '../support/web/chromium.ts';
import { chromiumClient, curlClient, type JourneyAction, type JourneyClient, quiltClient } from '../support/web/oracle/clients.ts';
import { type RecordedWebRequest, type RecordingServer, startRecordingServer } from '../support/web/oracle/server.ts';

const file = join(mkdtempSync(join(tmpdir(), 'quilt-oracle-')), 'a photo "é".png');
writeFileSync(file, Buffer.from([137, 80, 78, 71, 13, 10, 26, 10, 0]));

const journeys: Readonly<Record<string, readonly JourneyAction[]>> = {
  'logs in with a form': [
    { to: 'one/login', method: 'POST', form: { user: 'ann+test@example.com', password: 'pa ss&wörd=1', remember: ['yes', 'no'] } },
    { to: 'one/orders' },
    { to: 'two/api' },
  ],
  'is redirected after a POST': ['301', '302', '303', '307', '308'].map((status) => ({
    to: `one/${status}`,
    method: 'POST',
    form: { a: '1' },
  })),
  'is redirected after a PUT': ['301', '302', '303', '307', '308'].map((status) => ({
    to: `one/${status}`,
    method: 'PUT',
    text: 'new',
  })),
  'is redirected after a DELETE': ['301', '302', '303', '307'].map((status) => ({ to: `one/${status}`, method: 'DELETE' })),
  'is redirected to other hosts': [
    { to: 'one/elsewhere' },
    { to: 'one/protocol-relative' },
    { to: 'one/odd' },
    { to: 'one/a/b/dots' },
    { to: 'one/dots' },
  ],
  'has domain cookies': [{ to: 'login/sso' }, { to: 'login/again' }, { to: 'www/shop' }, { to: 'other/shop' }],
  'has cookies with paths and expiry times': [
    { to: 'one/many' },
    { to: 'one/' },
    { to: 'one/x' },
    { to: 'one/x/y/z' },
    { to: 'one/xy' },
    { to: 'one/logout' },
    { to: 'one/x/' },
  ],
  'is offered cookies of other domains': [{ to: 'other/foreign' }, { to: 'other/' }, { to: 'one/' }],
  'requests unusual URLs': [
    { to: 'one/a b/"c"<d>`e`{f}|g^h\\i?q="x"<y>`z`{w}|v^u\\t\'s#top' },
    { to: 'one/grüße/%7Euser/%zz/a+b?x=grüße&y=%C3%A9&z=a+b' },
    { to: 'one/a/../b/./c//d' },
    { to: 'one?q=1' },
  ],
  'searches with a form': [{ to: 'one/search', form: { q: 'R&D #1 ~ grüße', page: '2' } }],
  'uploads a file': [{ to: 'one/upload', method: 'POST', form: { title: 'Entwurf "é"' }, files: { photo: file } }],
  'keeps its connection': [
    { to: 'one/a' },
    { to: 'one/204' },
    { to: 'one/b', method: 'HEAD' },
    { to: 'one/304' },
    { to: 'one/gzip' },
    { to: 'one/br' },
    { to: 'one/c' },
    { to: 'one/close' },
    { to: 'one/d' },
  ],
  'is offered unusual cookies': [
    { to: 'one/odd-cookies' },
    { to: 'one/' },
    { to: 'one/x' },
    { to: 'one/x/' },
    { to: 'one/again' },
    { to: 'one/' },
  ],
  'is redirected to unusual locations': [
    'no-location',
    'empty-location',
    'query-only',
    'fragment',
    'one-slash',
    'backslash',
    'spaces',
    'created',
    'choices',
    'mail',
  ].map((path) => ({ to: `one/${path}` })),
};

interface Difference {
  readonly from: 'chromium' | 'curl';
  /** Restricts the difference to these journeys. */
  readonly journeys?: readonly string[];
  readonly why: string;
  /** Normalizes both sides before the comparison. Without it, nothing is compared. */
  readonly rest?: (recorded: RecordedWebRequest) => RecordedWebRequest;
}

const knownDifferences: readonly Difference[] = [
  {
    from: 'chromium',
    why: 'escapes | in a path, which the URL standard does not',
    rest: (recorded) => ({ ...recorded, request: recorded.request.replace(/\|(?=.*\?)/, '%7C') }),
  },
  {
    from: 'chromium',
    journeys: ['is offered unusual cookies'],
    why: 'moves a cookie with a new value to the end; RFC 6265, 5.3, keeps its position',
    rest: sortedCookies,
  },
  {
    from: 'curl',
    why: 'sorts cookies of equally long paths by the length of their names; RFC 6265, 5.4, by age',
    rest: sortedCookies,
  },
  {
    from: 'curl',
    journeys: ['is redirected to other hosts', 'searches with a form'],
    why: 'writes escapes in lower case and escapes fewer characters',
    rest: (recorded) => ({ ...recorded, request: decodeURIComponent(recorded.request.replaceAll('+', ' ')) }),
  },
  { from: 'curl', journeys: ['requests unusual URLs'], why: 'sends the URL as typed, escaped or not' },
  {
    from: 'curl',
    journeys: ['is redirected after a PUT', 'is redirected after a DELETE'],
    why: 'uses a method given with -X for all following requests, without a body',
  },
  {
    from: 'curl',
    journeys: ['is offered cookies of other domains', 'is offered unusual cookies'],
    why: 'supports neither nameless cookies nor SameSite, and treats only some loopback addresses as secure',
  },
  { from: 'curl', journeys: ['is redirected to unusual locations'], why: 'follows 300 and treats a backslash as an ordinary character' },
];

function sortedCookies(recorded: RecordedWebRequest): RecordedWebRequest {
  return { ...recorded, cookie: recorded.cookie.split('; ').sort().join('; ') };
}

/**
 * Chromium sometimes opens another connection because the previous one is not free yet. The journey is therefore
 * repeated, and Chromium may match in any one attempt, or in its best reuse over all attempts.
 */
const CHROMIUM_ATTEMPTS_MAX = 10;
const connectionsOf = (recorded: readonly RecordedWebRequest[]): string => recorded.map(({ connection }) => connection).join();
const withFewestConnections = (recorded: readonly RecordedWebRequest[], before: readonly RecordedWebRequest[]): RecordedWebRequest[] =>
  recorded.map((entry, index) => ({ ...entry, connection: Math.min(entry.connection, before[index]?.connection ?? Infinity) }));

async function repeatUntilMatch(
  quiltRequests: readonly RecordedWebRequest[],
  runJourney: () => Promise<RecordedWebRequest[]>,
): Promise<RecordedWebRequest[]> {
  let fewest: RecordedWebRequest[] = [];
  for (let attempts = 0; attempts < CHROMIUM_ATTEMPTS_MAX; attempts++) {
    const recorded = await runJourney();
    fewest = withFewestConnections(recorded, fewest);
    for (const entry of [recorded, fewest]) if (connectionsOf(entry) === connectionsOf(quiltRequests)) return entry;
  }
  return fewest;
}

const need = needs('chromium', 'curl');
describe.skipIf(need.isMissing)(need.title('the http type, Chromium and curl'), () => {
  let recorder: RecordingServer;
  let browser: Browser;
  lowerTestPriority();
  beforeAll(async () => {
    recorder = await startRecordingServer();
    browser = await launchChromium();
  }, 60_000);
  afterAll(async () => {
    await browser.close();
    recorder.close();
  });

  const runJourney = async (client: JourneyClient, steps: readonly JourneyAction[]): Promise<RecordedWebRequest[]> => {
    await client(steps, recorder);
    return recorder.take();
  };

  it.each(Object.entries(journeys))('a user who %s', async (journey, steps) => {
    const quiltRequests = await runJourney(quiltClient, steps);
    const chromium = await repeatUntilMatch(quiltRequests, () => runJourney(chromiumClient(browser), steps));
    const others = { chromium, curl: await runJourney(curlClient, steps) };
    for (const [name, recorded] of Object.entries(others)) {
      const differences = knownDifferences.filter(({ from, journeys: only = [journey] }) => from === name && only.includes(journey));
      if (differences.some(({ rest }) => rest === undefined)) continue;
      const normalizeAll = (requests: readonly RecordedWebRequest[]): RecordedWebRequest[] =>
        requests.map((entry) => differences.reduce((normalized, { rest }) => rest?.(normalized) ?? normalized, entry));
      expect.soft(normalizeAll(quiltRequests), `as ${name} does`).toEqual(normalizeAll(recorded));
    }
  });
});

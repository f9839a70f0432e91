// Follows the examples of one failing run on two nodes to the summary, the report, the artifact store and the exports.

import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { exampleLines, exampleListLines } from '../../../node/app/report/example-text.ts';
import { examplesOf } from '../../../node/app/report/stored-run.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import type { harOf } from '../../../node/stats/examples/har.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

let requestCount = 0;
const server = createServer((request, response) => {
  if (request.url === '/reset') request.socket.resetAndDestroy();
  else response.writeHead(503, { 'x-request-id': `logged-${++requestCount}` }).end('busy');
});
let harness: SwarmHarness;
let printed: string;
let folder: string;
let examples: readonly Example[];
let rejected: Example;
const readText = (name: string): string => readFileSync(join(harness.folder, name), 'utf8');

beforeAll(async () => {
  harness = await createSwarmHarness();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const groupOf = (path: string) => ({
    type: 'http',
    load: { endpoints: 4, shape: [{ step: '100%', for: '1s' }] },
    behavior: { think: '200ms', requests: [{ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}` }] },
  });
  const scenario = { name: 'failing', groups: { users: groupOf('/busy?page=2'), cut: groupOf('/reset') } };
  writeFileSync(join(harness.folder, 'failing.yaml'), JSON.stringify(scenario));
  printed = (await harness.run('run', 'failing.yaml', '--nodes', '2', '--artifacts', 'dir:store')).out();
  folder = harness.runFolder();
  examples = examplesOf(folder).examples;
  rejected = examples.find(({ reason }) => reason.kind === 'error' && reason.cause === 'status-503')!;
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  server.close();
  await harness.close();
});

describe('the examples of a run', { timeout: SWARM_TIMEOUT_MS }, () => {
  it('give the summary an identifier, and the command lists and shows them', async () => {
    const identifier = `Request ID ${rejected.identifiers[0]?.value}`;
    for (const text of [printed, readFileSync(join(folder, 'summary.txt'), 'utf8')])
      expect(text).toContain(`${identifier} (example ${rejected.id})`);
    expect((await harness.run('examples')).out()).toMatch(new RegExp(`${rejected.id} .*Z +users +error status-503 +${identifier}`));
    expect((await harness.run('examples', folder, rejected.id)).out()).toMatch(/on node-[12].*> GET http.*< x-request-id: logged-/s);
  });

  it('are the same in the report from the store', async () => {
    await harness.run('report', 'dir:store', '--json', '--out', 'json=analysis.json');
    expect(JSON.parse(readText('analysis.json')).examples).toEqual(examples);
  });

  it('export as HAR, also a request without a response', async () => {
    await harness.run('examples', 'dir:store', '--har', 'all.har');
    const { entries } = (JSON.parse(readText('all.har')) as ReturnType<typeof harOf>).log;
    expect(entries.find(({ pageref }) => pageref === rejected.id)).toMatchObject({
      request: { method: 'GET', queryString: [{ name: 'page', value: '2' }] },
      response: { status: 503, httpVersion: 'HTTP/1.1' },
    });
    expect(entries.find(({ request }) => request.url.endsWith('/reset'))?.response).toMatchObject({
      status: 0,
      comment: expect.any(String),
    });
  });

  it('are not exported over their own file, or as an empty capture', async () => {
    const refused = await harness.run('examples', folder, '--har', join(folder, 'examples.json'), '--pcap', 'none.pcap');
    expect(refused.code).toBe(104);
    expect(refused.err()).toMatch(/would overwrite.*no SIP or H\.323 messages/s);
  });

  it('cannot control the terminal', () => {
    const text = '\u001b[2J';
    const message = {
      kind: 'message',
      protocol: 'sip',
      direction: 'sent',
      atMs: 0,
      summary: text,
      body: text,
      fields: { [text]: 1 },
    } as const;
    const example = { ...rejected, group: text, events: [message] };
    expect([...exampleLines(example, false), ...exampleListLines([example], false)].join()).not.toContain('\u001b');
  });

  it('leave a note if their file is damaged or missing', async () => {
    const copy = join(harness.folder, 'copy');
    cpSync(folder, copy, { recursive: true, filter: (path) => !path.endsWith('nodes') });
    writeFileSync(join(copy, 'examples.json'), '{"examplesVer');
    const report = await harness.run('report', copy);
    expect([report.code, report.err()]).toEqual([0, expect.stringContaining('examples.json is damaged')]);
    rmSync(join(copy, 'examples.json'));
    expect(examplesOf(copy).flaw).toContain('lacks examples.json');
  });
});

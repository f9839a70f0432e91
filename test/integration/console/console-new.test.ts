// Tests adding files to the console's folder: a scenario for a URL, and uploads. Every response is validated against
// the OpenAPI document. No file may be overwritten or written outside the folder.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { FILE_BYTES_MAX } from '../../../node/console/limits.ts';
import type { PlanView } from '../../../node/console/protocol.ts';
import { createCatapult } from '../../../node/console/server/catapult.ts';
import { closeConsoles, createConsoleHarness } from '../../support/console/console-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const sipp = needs('sipp');
const tempFolder = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-new-')));
const folder = join(tempFolder, 'mine');
const harness = await (async () => {
  mkdirSync(folder);
  return createConsoleHarness('operator', createCatapult(folder));
})();
beforeEach(() => {
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
});
afterAll(async () => {
  await closeConsoles();
  rmSync(tempFolder, { recursive: true, force: true });
});

const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
const createScenario = (address: string, path = 'a.yaml', overrides = {}) =>
  harness.ask('POST', '/api/v1/scenarios', { body: { path, address, endpoints: 5, forMs: 30_000, ...overrides } });
const upload = (name: string, content: string | Uint8Array, overrides = {}) =>
  harness.ask('POST', '/api/v1/files', { body: { name, base64: Buffer.from(content).toString('base64'), ...overrides } });

describe('a scenario for an address', () => {
  it.each([
    ['http://127.0.0.1:8080/api?x=1', 'http'],
    ['https://my-service.example', 'http'],
    ['ws://127.0.0.1:9/room', 'websocket'],
    ['sip:100@127.0.0.1:5060', 'sip'],
    ["http://127.0.0.1/it's-${here}", 'http'],
  ])('is written and can be planned: %s', async (address, type) => {
    expect(await createScenario(` ${address} `)).toMatchObject({ status: 200, body: { path: 'a.yaml', files: ['a.yaml'], notes: [] } });
    const { body } = await harness.ask('POST', '/api/v1/plan', { body: { path: 'a.yaml', text: read('a.yaml') } });
    expect(body).toMatchObject({ ok: true, groups: [{ type }], total: { endpoints: 5, rate: null, forMs: 30_000 } });
  });

  it.each([
    ['my-service.example:80/x', 'begin with http://', 'did you mean http://my-service.example:80/x?'],
    ['ftp://my-service.example', 'begin with http://', 'such as'],
    ['http:///x', 'has no host', 'such as'],
    ['sip:', 'has no host', 'such as sip:'],
    ['h323:', 'has no host', 'such as h323:'],
    ['http://a b', 'must not contain spaces', 'such as'],
    ['http://127.0.0.1:99999/', 'has no host', 'such as'],
  ])('is not created for an invalid address: %s', async (address, message, hint) => {
    const { status, body } = await createScenario(address);
    expect([status, body]).toEqual([
      400,
      expect.objectContaining({ key: 'body.address', message: expect.stringContaining(message), hint: expect.stringContaining(hint) }),
    ]);
    expect(readdirSync(folder)).toEqual([]);
  });

  it('rejects a name that is taken or outside the folder', async () => {
    writeFileSync(join(folder, 'a.yaml'), 'theirs');
    symlinkSync(join(tempFolder, 'far.yaml'), join(folder, 'link.yaml'));
    const address = 'http://127.0.0.1/';
    expect(await createScenario(address)).toMatchObject({ status: 409, body: { code: 'QUILT_CONSOLE_TAKEN', key: 'body.path' } });
    expect(await createScenario(address, 'link.yaml')).toMatchObject({ status: 409 });
    for (const path of ['../far.yaml', 'no-folder/a.yaml', 'a.txt', '-a.yaml'])
      expect(await createScenario(address, path), path).toMatchObject({ status: 400, body: { key: 'body.path' } });
    expect([read('a.yaml'), readdirSync(tempFolder)]).toEqual(['theirs', ['mine']]);
  });
});

describe('an uploaded file', () => {
  const scenario = 'name: x\ngroups: {}\n';

  it('that is a scenario gets a number if its name is taken', async () => {
    writeFileSync(join(folder, 'x.yaml'), 'theirs');
    expect(await upload('x.yaml', scenario)).toMatchObject({ status: 200, body: { path: 'x-2.yaml', files: ['x-2.yaml'] } });
    expect((await upload('x.yaml', scenario)).body, 'the same again').toMatchObject({ path: 'x-2.yaml' });
    expect([read('x.yaml'), read('x-2.yaml'), readdirSync(folder).length]).toEqual(['theirs', scenario, 2]);
  });

  it('that is a table is added unchanged, with a note on how to use it', async () => {
    const { status, body } = await upload('my people.csv', 'user;First Name\nann;Änn\n');
    expect([status, body.path, body.files]).toEqual([200, null, ['my-people.csv']]);
    expect((body.notes as string[])[0]).toContain('${data.user}, ${data.First_Name}');
    expect(await upload('empty.csv', '\n')).toMatchObject({ status: 409, body: { message: 'empty.csv, line 1: is empty' } });
  });

  it.each([
    ['../../x.yaml', 'x.yaml'],
    ['.bashrc.yaml', 'bashrc.yaml'],
    ['-rf.yaml', 'rf.yaml'],
    [`${'n'.repeat(200)}.yaml`, `${'n'.repeat(80)}.yaml`],
    ['a\n$(b).yaml', 'a-b-.yaml'],
  ])('gets a safe name: %j', async (name, savedName) => {
    expect((await upload(name, scenario)).body.files).toEqual([savedName]);
    expect([readdirSync(folder), readdirSync(tempFolder)]).toEqual([[savedName], ['mine']]);
  });

  it('of an unknown format, or binary, is rejected with a reason', async () => {
    expect(await upload('notes.txt', 'dear diary')).toMatchObject({
      status: 409,
      body: { code: 'QUILT_IMPORT', hint: expect.stringContaining('supported formats') },
    });
    expect(await upload('a.png', Buffer.from('89504e470d0a1a0a', 'hex'))).toMatchObject({
      status: 409,
      body: { message: 'a.png, line 1: is not UTF-8 text' },
    });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('that is too large is rejected', async () => {
    expect((await upload('a.har', Buffer.alloc(FILE_BYTES_MAX + 100_000))).status).toBe(413);
    expect((await upload('a.har', Buffer.alloc(FILE_BYTES_MAX + 3))).status).toBe(400);
  });
});

describe("another tool's file", () => {
  const curl = `curl 'http://127.0.0.1:8080/api' \\\n  -b 'sid=1' --data-raw '{"a":1}'`;

  it('becomes a scenario, with notes on what was not imported', async () => {
    const { status, body } = await upload('my visit.txt', curl);
    expect([status, body]).toMatchObject([
      200,
      {
        path: 'my-visit.yaml',
        files: ['my-visit.yaml', 'my-visit.secrets.env'],
        command: "quilt-swarm new my-visit.yaml --from 'my visit.txt'",
      },
    ]);
    expect((body.notes as string[]).join()).toContain('cookie');
    expect((await upload('my visit.txt', curl.replace('sid=1', 'sid=2'))).body.path).toBe('my-visit-2.yaml');
  });

  it('that was pasted gets the requested name and load', async () => {
    const overrides = { name: undefined, path: 'a.yaml', total: { endpoints: 7, forMs: 60_000 } };
    expect(await upload('', curl, overrides)).toMatchObject({
      status: 200,
      body: { path: 'a.yaml', files: ['a.yaml', 'a.secrets.env'], command: null },
    });
    const { body } = await harness.ask('POST', '/api/v1/plan', { body: { path: 'a.yaml', text: read('a.yaml') } });
    expect(body).toMatchObject({ ok: true, total: { endpoints: 7, forMs: 60_000 } });
    expect(await upload('', curl, overrides), 'no file is overwritten').toMatchObject({ status: 409, body: { key: 'body.path' } });
  });

  it('is stored next to the scenario that needs it', async () => {
    const call = readFileSync(new URL('../../support/sip/sipp/uac-call.xml', import.meta.url), 'utf8');
    writeFileSync(join(folder, 'uac-call.xml'), 'theirs');
    expect((await upload('uac-call.xml', call)).body).toMatchObject({ path: 'uac-call.yaml', files: ['uac-call.yaml', 'uac-call-2.xml'] });
    expect([read('uac-call.xml'), read('uac-call-2.xml'), read('uac-call.yaml')]).toEqual([
      'theirs',
      call,
      expect.stringContaining('uac-call-2.xml'),
    ]);
  });

  it('may be a SIPp scenario in the encoding that it declares', async () => {
    const call = readFileSync(new URL('../../support/sip/sipp/uac-call.xml', import.meta.url), 'utf8');
    const declared = `<?xml version="1.0" encoding="ISO-8859-1"?>\n${call.replace(/^<\?xml.*\n/, '')}<!-- Grüße -->\n`;
    expect((await upload('uac-call.xml', Buffer.from(declared, 'latin1'))).body).toMatchObject({ path: 'uac-call.yaml' });
  });

  it.skipIf(sipp.isMissing)(sipp.title('can be planned when it is a SIPp scenario'), async () => {
    await upload('uac-call.xml', readFileSync(new URL('../../support/sip/sipp/uac-call.xml', import.meta.url)));
    const { body } = await harness.ask('POST', '/api/v1/plan', { body: { path: 'uac-call.yaml', text: read('uac-call.yaml') } });
    expect(body).toMatchObject({ ok: true });
  });
});

describe('the total load override', () => {
  const text =
    'name: x\ntargets: { a: http://127.0.0.1 }\ngroups:\n  a: { type: http, load: { endpoints: 2, shape: [{ step: 100%, for: 10s }] }, behavior: { requests: [{ url: "${targets.a}" }] } }\n';
  const plan = async (total: object, scenarioText = text) =>
    (await harness.ask('POST', '/api/v1/plan', { body: { path: 'a.yaml', text: scenarioText, nodes: 1, total } }))
      .body as unknown as PlanView;

  it('changes the plan and appears in the commands', async () => {
    expect(await plan({})).toMatchObject({ ok: true, activeMax: 2, total: { endpoints: 2, rate: null, forMs: 10_000 } });
    const view = await plan({ endpoints: 7, forMs: 90_000 });
    expect(view).toMatchObject({ ok: true, activeMax: 7, total: { endpoints: 7, forMs: 90_000 } });
    expect(view.command).toBe('quilt-swarm plan a.yaml -n 1 --users 7 --for 1m30s');
    expect(view.ok && view.start).toBe('quilt-swarm run a.yaml -n 1 --users 7 --for 1m30s');
  });

  it('that does not apply is a problem without a line number', async () => {
    const view = await plan({ rate: 3 });
    expect(view.ok ? null : view.problems).toEqual([expect.objectContaining({ code: 'QUILT_TOTAL', line: null })]);
  });
});

// Tests the files that requests send, from a scenario's folder to the bytes of the body: templates, and files that rows choose.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { scenarioFiles } from '../../../node/app/plan/read-scenario.ts';
import { compileJourney } from '../../../node/endpoints/http/compile.ts';
import { endpointType as http } from '../../../node/endpoints/http/index.ts';
import type { HttpOptions } from '../../../node/endpoints/http/options.ts';
import { listCompiledRequests } from '../../../node/endpoints/http/program.ts';
import { endpointType as websocket } from '../../../node/endpoints/websocket/index.ts';
import { renderRequest } from '../../../node/protocols/http/render.ts';
import { bodyBuffer } from '../../../node/protocols/http/request-body.ts';
import { compileUploadFile } from '../../../node/protocols/http/upload-file.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import { selfSigned } from '../../../tools/self-signed.ts';

const parent = mkdtempSync(join(tmpdir(), 'request-files-'));
afterAll(() => rmSync(parent, { recursive: true }));
writeFileSync(join(parent, 'outside.png'), 'outside');

type Files = Record<string, string | Buffer | { link: string }>;
const LOAD = { endpoints: 1, shape: [{ step: 1, for: '1s' }] };

function parse(request: object, files: Files, sections: object = {}) {
  const folder = mkdtempSync(join(parent, 'scenario-'));
  for (const [path, content] of Object.entries<Files[string]>({ 'rows.csv': 'name,count\nann,2\n', ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    if (typeof content === 'object' && 'link' in content) symlinkSync(content.link, join(folder, path));
    else writeFileSync(join(folder, path), content);
  }
  const users = { type: 'http', data: 'rows', load: LOAD, behavior: { requests: [{ method: 'POST', url: 'http://a/', ...request }] } };
  const scenario = {
    name: 'a',
    variables: { shop: 'A "B"', size: 3 },
    data: { rows: { file: 'rows.csv' } },
    groups: { users },
    ...sections,
  };
  const parsed = parseScenario(JSON.stringify(scenario), 'a.yaml', { endpointTypes: [http, websocket], files: scenarioFiles(folder) });
  const send = (values: Record<string, string>, captured = {}) => {
    if (!parsed.ok) return expect.unreachable(JSON.stringify(parsed.problems));
    const options = parsed.value.groups[0]?.behavior as HttpOptions;
    const journey = compileJourney(options, createStatistics(), (path) => readFileSync(join(folder, path)));
    const sent = renderRequest(listCompiledRequests(journey.program)[0]!, values, captured);
    if (typeof sent === 'string') return expect.unreachable(sent);
    return { type: sent.headers[sent.headers.indexOf('content-type') + 1], body: bodyBuffer(sent.encodedBody ?? sent.body) };
  };
  return { send, problems: parsed.ok ? [] : parsed.problems, scenario: parsed.ok ? parsed.value : null };
}

describe('a template file', () => {
  const values = { 'data.name': 'Zoë "Z"', 'data.count': '2' };
  const json =
    '{\n "a": "${data.name}", "n": ${data.count}, "s": "${vars.shop}", "v": ${vars.size}, "id": 12345678901234567890, "l": "$${x}" }';
  const rendered = '{"a":"Zoë \\"Z\\"","n":2,"s":"A \\"B\\"","v":3,"id":12345678901234567890,"l":"${x}"}';
  const xml = (name: string): string => `<?xml version="1.0" encoding="ISO-8859-1"?><é>${name}</é>`;

  it.each<[string, string | Buffer, string, Buffer]>([
    ['a.json', json, 'application/json', Buffer.from(rendered)],
    ['utf16.json', Buffer.from(`\ufeff${json}`, 'utf16le'), 'application/json', Buffer.from(rendered)],
    ['marked.txt', '\ufeffé ${data.name}\r\n', 'text/plain', Buffer.from('é Zoë "Z"\r\n')],
    ['a.xml', Buffer.from(xml('${data.name}'), 'latin1'), 'text/xml', Buffer.from(xml('Zoë "Z"'), 'latin1')],
  ])('%s is rendered and bundled', (name, content, type, body) => {
    const { send, scenario } = parse({ file: `./${name}`, template: true }, { [name]: content });
    expect(send(values)).toEqual({ type, body });
    expect(scenario?.files).toContain(`./${name}`);
  });

  it.each([
    ['a.json', '[10.50,1e3,-0.0,0.12345678901234567890,9007199254740993]', '[10.50,1e3,-0.0,0.12345678901234567890,9007199254740993]'],
    ['a.xml', '<a b="${data.name | xml}"/>', '<a b="Zoë &#34;Z&#34;"/>'],
  ])('sends %s with the text %s', (name, content, body) => {
    expect(
      parse({ file: `./${name}`, template: true }, { [name]: content })
        .send(values)
        .body.toString(),
    ).toBe(body);
  });

  it('can be a part', () => {
    const { body } = parse({ multipart: { order: { file: './a.json', template: true } } }, { 'a.json': json }).send(values);
    expect(body.toString()).toContain(`filename="a.json"\r\ncontent-type: application/json\r\n\r\n${rendered}\r\n`);
  });

  it.each<[string, string | Buffer, object]>([
    ['a.json', '{\n"nam": 1,\n"a": "${nam}"}', { file: 'a.json', line: 3, code: 'QUILT_REFERENCE_UNKNOWN' }],
    ['a.xml', '<a>\r\n${data.name}\r\n${captured.id}</a>', { file: 'a.xml', line: 3, code: 'QUILT_REFERENCE_UNKNOWN' }],
    ['a.txt', 'a\n${data.name', { file: 'a.txt', line: 2, code: 'QUILT_REFERENCE' }],
    ['a.json', '{\n"a": 1,\n}', { file: 'a.json', line: 3, message: 'is not valid JSON' }],
    ['a.txt', Buffer.from('a\r\ncafé', 'latin1'), { file: 'a.txt', line: 2, message: 'is not UTF-8 text', hint: 'save it as UTF-8' }],
  ])('reports the problem of %s with %j', (name, content, problem) => {
    expect(parse({ file: `./${name}`, template: true }, { [name]: content }).problems).toMatchObject([problem]);
  });

  it.each([
    [{ file: './none.txt', template: true }, 'none.txt'],
    [{ file: './${data.name}', template: true }, 'cannot be a template'],
    [{ file: './a.txt', text: 'a', template: true }, 'together with json or text'],
    [{ file: './a.txt', form: {}, template: true }, 'only one of'],
    [{ text: 'a', template: true }, 'next to file'],
  ])('refuses %j', (request, message) => {
    expect(parse(request, { 'a.txt': 'a' }).problems).toMatchObject([{ message: expect.stringContaining(message) }]);
  });

  it('has the secrets of an inline body', () => {
    const { scenario } = parse({ file: './a.json', template: true }, { 'a.json': '{"password":"${data.name}","token":"tulip-2031"}' });
    expect(scenario?.secrets).toMatchObject({ values: ['tulip-2031'], references: { users: ['data.name'] } });
  });

  it('is read in the calls outside a journey, but not in a JSON body', () => {
    const call = { method: 'POST', url: 'http://a/', file: './a.txt', template: true };
    const sockets = { type: 'websocket', load: LOAD, behavior: { url: 'ws://a/', before: [call, { url: 'http://a/', json: call }] } };
    const { scenario } = parse({}, { 'a.txt': '${uuid}' }, { setup: [call], meetings: { count: 1, provision: call }, groups: { sockets } });
    expect(JSON.stringify(scenario).split('"text":"${uuid}"')).toHaveLength(4);
  });

  it('is sent unchanged in any encoding, with a note on its placeholders', () => {
    const content = Buffer.from('café\n${uuid}', 'latin1');
    const { send, scenario } = parse({ file: './a.txt' }, { 'a.txt': content });
    expect(scenario?.notes).toMatchObject([{ message: './a.txt has ${uuid} in line 2, which is sent as written' }]);
    expect(send({}).body).toEqual(content);
  });

  it.each([
    [{}, 'a\n${uuid}', ['./a.txt has ${uuid} in line 2, which is sent as written']],
    [{ template: false }, '${uuid}', []],
    [{}, '\0${uuid}\0\0', []],
  ])('is sent as written with %j and %j', (keys, content, notes) => {
    const { send, scenario } = parse({ file: './a.txt', ...keys }, { 'a.txt': content });
    expect(scenario?.notes.map(({ message }) => message)).toEqual(notes);
    expect(send({}).body.toString()).toBe(content);
  });
});

describe('a file that a row chooses', () => {
  const file = './photos/${data.rows.photo}';
  const photos = { 'photos/a.png': 'PNG', 'photos/b.pdf': 'PDF', 'photos/unused.gif': 'GIF', 'rows.csv': 'photo\na.png\nb.pdf\n' };

  it('is bundled, and gives the body its content type', () => {
    const { send, scenario } = parse({ file }, photos);
    expect(scenario?.files).toEqual(['./photos/a.png', './photos/b.pdf', 'rows.csv']);
    expect(send({ 'data.photo': 'b.pdf' })).toEqual({ type: 'application/pdf', body: Buffer.from('PDF') });
  });

  it('gives a part its name and type, whatever the local values are', () => {
    const { body } = parse({ multipart: { photo: { file } } }, photos).send({ 'data.photo': 'a.png' }, { 'data.rows.photo': 'b.pdf' });
    expect(body.toString()).toContain('filename="a.png"\r\ncontent-type: image/png\r\n\r\nPNG\r\n');
  });

  it.each([
    ['c.png', 'is not an existing file'],
    ['c'.repeat(300), 'is not an existing file'],
    ['../rows.csv', 'contains ..'],
    [join(parent, 'outside.png'), 'is absolute'],
    ['C:/a.png', 'is absolute'],
    ['..\\rows.csv', 'has a backslash'],
    ['link.png', 'symbolic link'],
    ['linked/outside.png', 'symbolic link'],
  ])('cannot be %s', (cell, message) => {
    const links = {
      'photos/link.png': { link: '../../outside.png' },
      'photos/linked': { link: parent },
      'photos/same.png': { link: 'a.png' },
    };
    const { problems } = parse({ file }, { ...photos, ...links, 'rows.csv': `photo,n\nsame.png,1\n${cell},2\n` });
    expect(problems).toMatchObject([{ message: expect.stringMatching(new RegExp(`data row 2 of rows.csv .*${message}`)) }]);
  });

  it('can be in a linked folder that the scenario names', () => {
    expect(parse({ file }, { photos: { link: parent }, 'rows.csv': 'photo\noutside.png\n' }).problems).toEqual([]);
  });

  it('is not named if its column is secret', () => {
    const { problems } = parse({ file: './${data.token}' }, { 'rows.csv': 'token\ntulip\n' });
    expect(problems).toMatchObject([{ message: 'the path in data row 1 of rows.csv is not an existing file' }]);
  });

  it.each(['captured.name', 'values.name', 'endpoint.index'])('cannot be chosen by %s', (name) => {
    const { problems } = parse({ file: `./\${${name}}`, captures: { name: '$.name' } }, {}, { values: { name: '${captured.name}' } });
    expect(problems).toMatchObject([{ message: `\${${name}} cannot choose a file` }]);
  });

  it('cannot be a certificate that is linked from outside the folder', () => {
    const behavior = { tls: { cert: './${data.name}.pem', key: './${data.name}.key' }, requests: [{ url: 'https://a/' }] };
    const { cert, key } = selfSigned();
    writeFileSync(join(parent, 'ann.key'), key);
    const groups = { users: { type: 'http', data: 'rows', load: LOAD, behavior } };
    const { problems } = parse({}, { 'ann.pem': cert, 'ann.key': { link: '../ann.key' } }, { groups });
    expect(problems).toMatchObject([{ key: 'groups.users.behavior.tls.key', message: expect.stringContaining('symbolic link') }]);
  });

  it('is read once for all requests of a group', () => {
    const paths: string[] = [];
    const readFile = (path: string): Buffer => Buffer.alloc(paths.push(path));
    for (const path of ['a', 'b', 'a']) compileUploadFile(file, readFile).read(path);
    expect(paths).toEqual(['a', 'b']);
  });
});

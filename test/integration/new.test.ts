// Tests the `quilt-swarm new` command: the files that it writes, its output, and the input that it rejects.

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const main = await builtProgram();
const folder = mkdtempSync(join(tmpdir(), 'quilt-new-'));

const textOf = (name: string): string => readFileSync(join(folder, name), 'utf8');

const quilt = (args: readonly string[], input: string): Promise<{ code: number; output: string }> =>
  new Promise((resolve) => {
    const child = execFile(process.execPath, [main, ...args], { cwd: folder }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
    );
    child.stdin?.end(input);
  });

async function newInProcess(...args: string[]): ReturnType<typeof quilt> {
  const { status, stdout, stderr } = await runInProcess(['new', ...args], { cwd: folder });
  return { code: status, output: stdout + stderr };
}

it('creates a scenario from a file and the table next to it', async () => {
  mkdirSync(join(folder, 'calls'));
  writeFileSync(join(folder, 'calls/my call.xml'), '<scenario><send>INVITE sip:[field1]@[remote_ip]\n[field0]</send></scenario>');
  writeFileSync(join(folder, 'calls/people.csv'), 'SEQUENTIAL\nann;one\n');
  const { code, output } = await newInProcess('sub.yaml', '--from', 'calls/my call.xml');
  expect([code, output]).toEqual([
    0,
    expect.stringContaining('wrote sub.yaml\nnote: users are read from calls/people.csv\nnote: the scenario calls 127'),
  ]);
  expect(textOf('sub.yaml')).toMatch(/scenario: \.\/calls\/my call\.xml\n +inject:\n +- \.\/calls\/people\.csv\n/);
});

it('creates a scenario from standard input', async () => {
  const { code, output } = await quilt(['new', '--from', '-', 'typed.yaml'], "curl 'http://127.0.0.1:1/a' -d x=1");
  expect([code, output]).toEqual([0, expect.stringContaining('wrote typed.yaml\nnext: quilt-swarm run typed.yaml --once,')]);
  expect(textOf('typed.yaml')).toContain('url: /a\n');
});

it('validates an import, and says what it still needs', async () => {
  writeFileSync(join(folder, 'upload.sh'), 'curl http://127.0.0.1:1/ -F photo=@absent.png');
  const { code, output } = await newInProcess('--from', 'upload.sh');
  expect([code, output]).toEqual([
    0,
    expect.stringMatching(/upload\.yaml:\d+.*absent\.png does not exist.*\nnote: upload\.yaml is not valid/),
  ]);
});

it('writes the secrets of a recording to a file of their own, which it never overwrites', async () => {
  writeFileSync(join(folder, 'login.secrets.env'), 'mine');
  const { code, output } = await quilt(['new', '--from', '-', 'login.yaml'], "curl http://127.0.0.1:1/ -u 'ann:MARKER #1'");
  expect([code, output]).toEqual([0, expect.stringContaining('quilt-swarm run login.yaml --env-file login.secrets-2.env')]);
  expect(textOf('login.secrets.env')).toBe('mine');
  expect(textOf('login.secrets-2.env')).toContain("\npassword='MARKER #1'\n");
  expect(output + textOf('login.yaml')).not.toContain('MARKER');
});

it('takes --type webrtc with the address of Janus or of a stream', async () => {
  expect((await newInProcess('--type', 'webrtc', 'ws://127.0.0.1:8188', 'janus.yaml')).code).toBe(0);
  expect((await newInProcess('--type', 'webrtc', 'http://127.0.0.1:1/cam/whep', 'whep.yaml')).code).toBe(0);
  expect([textOf('janus.yaml'), textOf('whep.yaml')]).toEqual([expect.stringContaining('videoroom'), expect.stringContaining('whep:')]);
  expect((await newInProcess('--type', 'webrtc', 'http://127.0.0.1:1/', 'page.yaml')).code).toBe(104);
  expect((await newInProcess('--type', 'webrtc', 'ws://127.0.0.1:8188', 'header.yaml', '-H', 'A: b')).code).toBe(104);
});

it('never overwrites a file, and writes nothing if the input is missing', async () => {
  writeFileSync(join(folder, 'there.yaml'), 'mine');
  const codeOf = async (...args: string[]): Promise<number> => (await newInProcess(...args)).code;
  expect(await codeOf('http://127.0.0.1:1/', 'own.yaml')).toBe(0);
  expect(await codeOf('there.yaml', '--type', 'rtp')).toBe(104);
  expect(await codeOf('none.yaml', '--from', join(folder, 'gone.har'))).toBe(104);
  expect(await codeOf('http://127.0.0.1:1/', '--type', 'sip')).toBe(104);
  expect(await codeOf('own.yaml', 'other.yaml')).toBe(104);
  expect([textOf('there.yaml'), existsSync(join(folder, 'none.yaml')), textOf('own.yaml')]).toEqual([
    'mine',
    false,
    expect.stringContaining("url: '/'"),
  ]);
});

it('a recording given as the scenario path is kept, with a hint on how to convert it', async () => {
  writeFileSync(join(folder, 'visit.har'), '{"log": {"entries": []}}');
  writeFileSync(join(folder, 'requests.sh'), 'curl http://127.0.0.1:1/');
  const output = [await newInProcess('visit.har'), await newInProcess('requests.sh')];
  expect(output).toMatchObject([
    { code: 104, output: expect.stringContaining('quilt-swarm new --from visit.har') },
    { code: 104, output: expect.stringContaining('quilt-swarm new --from requests.sh') },
  ]);
  expect(textOf('requests.sh')).toContain('curl');
});

// Moves real log files from a scout's outbox to the seed's copy, without a mesh between them.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { encodeCbor } from '../../../node/base/binary/fast-cbor.ts';
import { createLineRedactor } from '../../../node/base/redactor.ts';
import { LogOutbox } from '../../../node/faults/scout/logs/log-outbox.ts';
import { LINE_LENGTH_MAX, ReleasedLog } from '../../../node/faults/scout/logs/released-log.ts';
import { READ_BYTES_MAX } from '../../../node/faults/scout/meters/log-tail.ts';
import { parseScoutFile } from '../../../node/faults/scout/scout-file.ts';
import { textAfterStamp } from '../../../node/results/storage/logs/log-format.ts';
import { decodeLogResponse } from '../../../node/results/storage/logs/log-messages.ts';
import { ScoutLogCopy } from '../../../node/runtime/server-logs/scout-log-copy.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { unwrap } from '../../support/unwrap.ts';

const OLD_LINE = 'from before the run\n';

/** `prepare` creates the files and returns the settings of the log. */
async function startUpload(
  prepare: (file: string, folder: string) => object | undefined = (file) => void fs.writeFileSync(file, OLD_LINE),
) {
  const folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'quilt-upload-')));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const file = join(folder, 'app.log');
  const config = { watch: { logs: { app: { file, upload: true, ...prepare(file, folder) } } } };
  const outbox = new LogOutbox(unwrap(parseScoutFile(JSON.stringify(config), 'scout.yaml')).watch.logs, () => {});
  // The outbox sets a timer after each read, and the test decides when it fires.
  let timer = Promise.withResolvers<() => void>();
  const after = (_ms: number, callback: () => void) => {
    timer.resolve(callback);
    return () => {};
  };
  outbox.start({ clock: { nowMs: () => 0, after }, session: 1, swarmNowMs: () => 0 });
  if (outbox.hasLogs()) await timer.promise;
  const redactor = { redactLines: (lines: readonly string[]) => [...lines], hasUnknownSecrets: () => false };
  const copy = new ScoutLogCopy({ folder, host: 'web', redactor, turn: async () => {}, toUnixMs: () => 0 });
  const fetch = async (isLast: boolean) => decodeLogResponse(encodeCbor(await outbox.respond(copy.nextRequest(isLast))))!;
  return {
    file,
    folder,
    fetch,
    copy,
    async read() {
      const fire = await timer.promise;
      timer = Promise.withResolvers();
      fire();
      await timer.promise;
    },
    async finish() {
      for (let isComplete = false; !isComplete;) {
        const response = await fetch(true);
        await copy.store(response);
        isComplete = response.isComplete;
      }
      const path = join(folder, 'web', 'app.log');
      const lines = fs.existsSync(path) ? fs.readFileSync(path, 'utf8').split('\n').slice(0, -1).map(textAfterStamp) : [];
      return { lines, problems: copy.statuses().flatMap(({ problems }) => problems) };
    },
  };
}

const withSettings = (settings: object) => (file: string) => {
  fs.writeFileSync(file, '');
  return settings;
};

it('uploads nothing of a log that is only counted', async () => {
  const { file, finish } = await startUpload(withSettings({ upload: undefined, match: 'ERROR' }));
  fs.appendFileSync(file, 'ERROR\n');
  expect(await finish()).toEqual({ lines: [], problems: [] });
});

it('uploads each line of the run once, across a rename and a lost response', async () => {
  const { file, read, fetch, copy, finish } = await startUpload();
  fs.appendFileSync(file, 'one\ntw');
  await read();
  await fetch(false);
  await copy.store(await fetch(false));
  fs.appendFileSync(file, 'o\n');
  fs.renameSync(file, `${file}.1`);
  fs.writeFileSync(file, 'three\n');
  await read();
  fs.appendFileSync(`${file}.1`, 'four\n');
  fs.appendFileSync(file, 'five, without an ending');
  expect(await finish()).toEqual({ lines: ['one', 'two', 'three', 'four', 'five, without an ending'], problems: [] });
});

it.each([
  ['takes the lines before a truncation from the released copy', true, ['one', 'two'], []],
  ['reports a truncation, and does not read a copy that is not released', false, ['two'], [expect.stringContaining('set rotatedCopy')]],
])('%s', async (_name, isReleased, lines, problems) => {
  const { file, finish } = await startUpload((path) => {
    fs.writeFileSync(path, OLD_LINE);
    return isReleased ? { rotatedCopy: `${path}.1` } : {};
  });
  fs.appendFileSync(file, 'one\n');
  fs.copyFileSync(file, `${file}.1`);
  // A service that does not append leaves zeros in place of the old lines.
  fs.writeFileSync(file, `${'\0'.repeat(100_000)}two\n`);
  expect(await finish()).toEqual({ lines, problems });
});

it.each([
  ['UTF-16 with a byte order mark', {}, Buffer.from('\ufeffGröße\r\n€\r\n', 'utf16le')],
  ['UTF-8 with a byte order mark and colors', {}, Buffer.from('\ufeff\u001b[31mGröße\u001b[0m\n€\n')],
  ['ISO 8859-15 with carriage returns', { encoding: 'iso-8859-15' }, Buffer.from('Größe\r\u00a4\r', 'latin1')],
])('reads %s', async (_name, settings, bytes) => {
  const { file, finish } = await startUpload(withSettings(settings));
  fs.appendFileSync(file, bytes);
  expect(await finish()).toEqual({ lines: ['Größe', '€'], problems: [] });
});

it('continues a file that is renamed and gets its name back', async () => {
  const { file, read, finish } = await startUpload();
  fs.appendFileSync(file, 'one\n');
  fs.renameSync(file, `${file}.1`);
  await read();
  fs.renameSync(`${file}.1`, file);
  fs.appendFileSync(file, 'two\n');
  expect(await finish()).toEqual({ lines: ['one', 'two'], problems: [] });
});

it('does not mistake the copy of an earlier rotation for that of the same lines today', async () => {
  const { file, read, finish } = await startUpload((path) => {
    fs.writeFileSync(`${path}.1`, 'health check\n'.repeat(100));
    fs.utimesSync(`${path}.1`, 0, 0);
    return withSettings({ rotatedCopy: `${path}.1` })(path);
  });
  fs.appendFileSync(file, 'health check\n'.repeat(10));
  await read();
  fs.truncateSync(file);
  expect((await finish()).lines).toHaveLength(10);
});

it('reads on after a large hole that a truncation has left', async () => {
  const { file, finish } = await startUpload(withSettings({}));
  fs.truncateSync(file, 2 * READ_BYTES_MAX);
  fs.appendFileSync(file, 'one\n');
  expect(await finish()).toEqual({ lines: ['one'], problems: [] });
});

it.each([
  [String.raw`"{\x22password\x22:\x22hunter22\x22}"`, String.raw`"{\x22password\x22:\x22***\x22}"`],
  ['password: "hunter" api-key: 8f3a9c1d77e2', 'password: "***" api-key: ***'],
  ['authorization: upstream timed out, request 0e5be791cf7c', 'authorization: upstream timed out, request 0e5be791cf7c'],
  ['invalid cookie: expired, request 0e5be791cf7c', 'invalid cookie: expired, request 0e5be791cf7c'],
])('masks only the credentials in %s', async (line, masked) => {
  const { file, finish } = await startUpload();
  fs.appendFileSync(file, `${line}\n`);
  expect((await finish()).lines).toEqual([masked]);
});

it.each([String.raw`p\xC3\xA4\x22ss#w0rd`, 'p#C3#A4#22ss#23w0rd'])('masks a known secret that a server logs as %s', (logged) => {
  const redactor = createLineRedactor();
  redactor.add('pä"ss#w0rd');
  expect(redactor.line(`sent ${logged} today`)).toBe('sent *** today');
});

it('masks credentials and control characters on the host', async () => {
  const { file, finish } = await startUpload();
  fs.appendFileSync(file, 'GET /?password=hunter22 "Cookie: id=1; a=b" X-Api-Key: k3y-123456 X-Request-Id: 77 \u001b]0;title\n');
  expect((await finish()).lines).toEqual(['GET /?password=*** "Cookie: ***" X-Api-Key: *** X-Request-Id: 77 \ufffd]0;title']);
});

it.each([
  ['binary data', {}, Buffer.from('ok\n\u0001\u0002\u0000\u00ff\n', 'latin1'), 1, /binary data.*1 line left out/],
  ['its size limit', { maxSize: '10B' }, 'one\ntwo\nthree\nx\n', 2, /limit of 10 B/],
  ['a long line', {}, `${'x '.repeat(LINE_LENGTH_MAX)}\n`, 1, /1 line cut off/],
  ['a flood', {}, `${'x'.padEnd(1023)}\n`.repeat(READ_BYTES_MAX / 1024 + 2), READ_BYTES_MAX / 1024, /grew faster/],
])('reports %s', async (_name, settings, content, lineCount, problem) => {
  const { file, finish } = await startUpload(withSettings(settings));
  fs.appendFileSync(file, content);
  const { lines, problems } = await finish();
  expect([lines.length, problems]).toEqual([lineCount, [expect.stringMatching(problem)]]);
});

it.each([
  ['is missing', () => undefined, /does not exist/],
  ['is a folder', (file: string) => void fs.mkdirSync(file), /is not a file/],
])('reports a log that %s', async (_name, prepare, problem) => {
  expect(await (await startUpload(prepare)).finish()).toEqual({ lines: [], problems: [expect.stringMatching(problem)] });
});

it.each(['file', 'folder'])('does not follow a symbolic link that replaces the %s during the run', async (replaced) => {
  const { folder, finish } = await startUpload((_file, root) => {
    for (const name of ['logs', 'private']) fs.mkdirSync(join(root, name));
    fs.writeFileSync(join(root, 'logs/app.log'), '');
    fs.writeFileSync(join(root, 'private/app.log'), 'not released\n');
    return { file: join(root, 'logs/app.log') };
  });
  const suffix = replaced === 'file' ? 'app.log' : '';
  fs.rmSync(join(folder, 'logs', suffix), { recursive: true });
  fs.symlinkSync(join(folder, 'private', suffix), join(folder, 'logs', suffix));
  expect(await finish()).toEqual({ lines: [], problems: [expect.stringContaining('symbolic link')] });
});

// A fault is healed by a timer of the same process, and often with file operations in the same thread pool.

it('reads a flood in small parts, between which other work can run', async () => {
  const { file } = await startUpload(withSettings({}));
  const { logs } = unwrap(parseScoutFile(JSON.stringify({ watch: { logs: { app: { file, upload: true } } } }), 'scout.yaml')).watch;
  // The reader awaits the disk after each part, and only then does a microtask run.
  const linesPerPart = [0];
  const log = new ReleasedLog(logs.app!, () => {
    if (linesPerPart[0]!++ === 0) queueMicrotask(() => linesPerPart.unshift(0));
  });
  await log.read();
  fs.appendFileSync(file, `${'x'.padEnd(1023)}\n`.repeat(2048));
  await log.read();
  await log.close();
  expect(linesPerPart.reduce((sum, count) => sum + count)).toBe(2048);
  expect(Math.max(...linesPerPart)).toBeLessThanOrEqual(64);
});

it('occupies only one thread of the pool if the disk of its logs hangs', async () => {
  const read = vi.spyOn(ReleasedLog.prototype, 'read').mockImplementation(() => new Promise(() => {}));
  onTestFinished(() => read.mockRestore());
  const logs = Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [name, { file: `/var/log/${name}.log`, upload: true }]));
  const outbox = new LogOutbox(unwrap(parseScoutFile(JSON.stringify({ watch: { logs } }), 'scout.yaml')).watch.logs, () => {});
  const clock = createManualRuntimeClock();
  outbox.start({ clock, session: 1, swarmNowMs: () => 0 });
  await clock.advance(10_000);
  const last = outbox.respond({ session: 1, receivedCount: 0, isLast: true });
  await clock.advance(10_000);
  expect((await last).logs[0]?.problems).toEqual([expect.stringContaining('disk did not respond')]);
  expect(read).toHaveBeenCalledOnce();
});

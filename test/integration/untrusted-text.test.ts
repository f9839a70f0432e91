// Verifies that every command sanitizes untrusted text in its output: escape codes, line breaks and bidirectional
// control characters in files, folders, summaries, records and responses from other nodes. Also verifies that no error
// message echoes a ticket that was pasted into the wrong argument.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { commandTable } from '../../node/cli/command-table.ts';
import { renderCompactSummary, renderSummary } from '../../node/results/present/terminal/summary.ts';
import { summarize } from '../../node/results/summarize.ts';
import { type ControlServer, serveControl, socketPathOf } from '../../node/runtime/control.ts';
import { sampleAggregate, sampleFacts } from '../support/results/sample-run.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

/** Clears the screen, forges a line, reverses the text direction, and starts a C1 sequence. */
const HOSTILE_TEXT = 'x\u001b[2J\u0007\nFORGED\r\u202ey\u009b1m';
/** Anything that a terminal would interpret. The product's own lines end with a line feed, and color is off. */
const TERMINAL_CONTROLS = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]|^\s*FORGED/m;

const entry = await builtProgram();
const folder = mkdtempSync(join(tmpdir(), 'quilt-foreign-'));
let control: ControlServer;

/** Keys with enumerated values, which never hold user-defined text. */
const ENUM_KEYS = new Set(['kind', 'unit', 'state', 'level', 'verdict', 'exit', 'end', 'code', 'side', 'role', 'type', 'vendor']);
/** Appends the hostile text to every free-form string in a document. */
function withHostileText(value: unknown, key = ''): unknown {
  if (typeof value === 'string') return ENUM_KEYS.has(key) ? value : value + HOSTILE_TEXT;
  if (Array.isArray(value)) return value.map((each) => withHostileText(each, key));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, withHostileText(each, name)]));
}

const scenario = `name: plain
description: "${'x\\e[2J\\nFORGED\\u202e'}"
targets: { api: 'http://127.0.0.1:9' }
groups:
  callers:
    type: http
    load: { endpoints: 2, shape: [{ step: 100%, for: 2s }] }
    behavior: { baseUrl: '\${targets.api}', requests: [{ name: "a\\e[2J\\nFORGED", url: / }] }
thresholds: { 'http_req_duration{name:"a\\e[2J\\nFORGED"}': p(95)<9 }
`.replace(`{ 'http_req_duration{name:"a\\e[2J\\nFORGED"}': p(95)<9 }`, `{ "http_req_duration{name:'a\\e[2J\\nFORGED'}": p(95)<9 }`);

const summary = withHostileText(summarize(sampleAggregate(), sampleFacts())) as ReturnType<typeof summarize>;

beforeAll(async () => {
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'bin', 'sipp'), `#!/bin/sh\nprintf 'SIPp v3.7\\033[2J\\202\\nFORGED'\n`);
  chmodSync(join(folder, 'bin', 'sipp'), 0o755);
  for (const [name, content] of [
    [`good${HOSTILE_TEXT}.yaml`, scenario],
    [`bad${HOSTILE_TEXT}.yaml`, `${scenario}"k\\e[2J\\nFORGED": 1\n`],
    ['summary.json', JSON.stringify(summary)],
    ['summary.txt', `report ${HOSTILE_TEXT}`.replace('\n', '')],
  ] as const)
    writeFileSync(join(folder, name), content);
  mkdirSync(join(folder, '.quilt', 'launches'), { recursive: true });
  const record = { runId: 'r1', expiresWallMs: 4e12, places: [{ cloud: 'aws', region: 'eu' }] };
  writeFileSync(join(folder, '.quilt', 'launches', 'r1.json'), JSON.stringify(record));
  writeFileSync(join(folder, '.quilt', 'launches', `r2${HOSTILE_TEXT}.json`), '{');
  mkdirSync(join(folder, 'live'));
  const node = {
    node: `id${HOSTILE_TEXT}`,
    name: `n${HOSTILE_TEXT}`,
    role: 'load',
    load: true,
    state: 'live',
    shards: 1,
    labels: { region: HOSTILE_TEXT },
    health: null,
  };
  const dashboard = {
    boardVersion: 1,
    scenario: HOSTILE_TEXT,
    phase: 'running',
    elapsedMs: 1,
    totalMs: 2,
    endpointsActive: 1,
    endpointsPlanned: 1,
    endpointsPeak: 1,
    nodesLive: 1,
    nodesExpected: 1,
    coordinator: HOSTILE_TEXT,
    term: 1,
    groups: [{ group: HOSTILE_TEXT, type: HOSTILE_TEXT, active: 1, planned: 1, peak: 1, ratePerS: 1, p95Ms: 1, errorsPerS: 1 }],
    troubles: [{ level: 'error', text: HOSTILE_TEXT }],
    note: HOSTILE_TEXT,
    spending: null,
  };
  const status = {
    runId: HOSTILE_TEXT,
    shards: 1,
    shardsOwned: 1,
    sinceT0Ms: 1,
    nodes: [node],
    notes: [{ level: 'info', text: HOSTILE_TEXT }],
    board: dashboard,
  };
  control = await serveControl(socketPathOf(join(folder, 'live')), async () => ({ ok: true, value: status }));
});
afterAll(async () => {
  await control.close();
  rmSync(folder, { recursive: true, force: true });
});

/** These commands start programs or handle signals. */
const WITH_OWN_PROCESS = new Set(['console', 'doctor', 'join', 'reap']);

/** Only the entry point of the program handles an unknown command. */
async function outputOf(...args: string[]): Promise<string> {
  const env = { XDG_STATE_HOME: folder, PATH: [join(folder, 'bin'), process.env.PATH].join(delimiter) };
  const [command = ''] = args;
  if (command in commandTable && !WITH_OWN_PROCESS.has(command)) {
    const { stdout, stderr } = await runInProcess(args, { cwd: folder, env });
    return stdout + stderr;
  }
  const child = spawn(process.execPath, [entry, ...args], {
    cwd: folder,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return (await Promise.all([text(child.stdout), text(child.stderr)])).join('');
}

it.each<[string, string[], string]>([
  ['plan', [`good${HOSTILE_TEXT}.yaml`], 'callers'],
  ['validate', [`good${HOSTILE_TEXT}.yaml`], 'valid'],
  ['validate', [`bad${HOSTILE_TEXT}.yaml`], 'is an unknown key'],
  ['run', [`none${HOSTILE_TEXT}.yaml`], 'none'],
  ['compare', ['summary.json', 'summary.json', '--max-worse', '10%'], 'REQUESTS'],
  ['compare', ['summary.json', 'summary.json', '--max-worse', '10%', '--summary-mode', 'compact'], 'OTHER VALUES'],
  ['compare', [`none${HOSTILE_TEXT}`, 'summary.json'], 'does not exist'],
  ['report', [`none${HOSTILE_TEXT}`], 'none'],
  ['status', ['live'], 'shards owned'],
  ['status', ['.'], 'report'],
  ['status', [`none${HOSTILE_TEXT}`], 'the run folder'],
  ['logs', ['nobody', 'live'], 'nodes: n'],
  ['scale', [`g${HOSTILE_TEXT}`, `2${HOSTILE_TEXT}`, 'live'], 'a multiplier'],
  ['reap', [], 'r2'],
  ['reap', [`r${HOSTILE_TEXT}`], 'no launch of run'],
  ['doctor', [], 'SIPp'],
  ['prices', [], 'prices as of'],
  ['prices', ['--refresh', HOSTILE_TEXT], 'no price table'],
  [`verb${HOSTILE_TEXT}`, [], 'unknown command'],
  ['run', [`--flag${HOSTILE_TEXT}`], 'unknown option'],
])('%s %j', { timeout: 60_000 }, async (command, args, expected) => {
  const output = await outputOf(command, ...args);
  expect(output).toContain(expected);
  expect(output).not.toMatch(TERMINAL_CONTROLS);
});

it('the summary of a run', () => {
  const lines = renderSummary(summary, { color: false, columns: 120 });
  expect(lines.length).toBeGreaterThan(30);
  lines.push(...renderCompactSummary(summary, { color: false, columns: 120 }));
  expect(lines.filter((line) => TERMINAL_CONTROLS.test(line) || line.includes('\n'))).toEqual([]);
});

const ticket = `quilt4-${randomBytes(240).toString('base64url')}`;
it.each([
  [ticket],
  ['run', ticket],
  ['run', 'x.yaml', ticket],
  ['run', 'x.yaml', `--${ticket}`],
  ['run', 'x.yaml', '--nodes', ticket],
  ['plan', ticket],
  ['validate', ticket],
  ['report', ticket],
  ['compare', ticket, ticket],
  ['status', ticket],
  ['status', ticket.slice(20)],
  ['stop', ticket],
  ['scale', 'g', '2', ticket],
  ['logs', ticket],
  ['logs', 'node-1', ticket],
  ['join', ticket],
  ['reap', ticket],
  ['prices', '--refresh', ticket],
  ['console', ticket],
])('%s does not echo a ticket', { timeout: 60_000 }, async (...args) => {
  const output = await outputOf(...args);
  expect(output).not.toBe('');
  // Not even a part of it may appear.
  expect(output).not.toContain(ticket.slice(60, 120));
});

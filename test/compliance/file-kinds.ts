// Lists every kind of user-supplied file, with a valid sample and the product function that reads it. A new kind is one
// row here. file-variants.ts lists the ways in which a file may have been saved.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { readInventory } from '../../bootstrap/clouds/ssh/inventory.ts';
import { encodeTicket } from '../../bootstrap/ticket.ts';
import { identityFromSeed, loadIdentity, saveIdentity } from '../../node/adapters/identity.ts';
import { readTicketArgument } from '../../node/app/control/ticket-argument.ts';
import { readScenarioFile } from '../../node/app/plan/read-scenario.ts';
import { decodeText } from '../../node/base/decode-text.ts';
import type { Problem, Result } from '../../node/base/errors.ts';
import { normalizeSippXml, sippRequirementsOf } from '../../node/base/programs/sipp-scenario.ts';
import { readInjection } from '../../node/endpoints/sipp/injection.ts';
import { connectionSettingsProblems } from '../../node/protocols/http/transport/connection-settings.ts';
import { readRtpStream } from '../../node/protocols/media/codec/pcap-rtp.ts';
import { readWav } from '../../node/protocols/media/codec/wav.ts';
import { readTable } from '../../node/scenario/data/read-table.ts';
import { selfSigned } from '../../tools/self-signed.ts';
import { filesOf } from '../support/scenarios.ts';
import { csvText, type Samples } from './file-variants.ts';

export interface FileKind {
  readonly name: string;
  readonly samples: Partial<Samples>;
  /** Returns the parsed content, or throws the message that the user would see. */
  readonly read: (bytes: Uint8Array) => unknown;
  /** The rejected variants by name, each with a pattern for the expected message and hint. */
  readonly refused?: Readonly<Record<string, RegExp>>;
}

const NOT_UTF8 = /is not UTF-8 text \(save it as .*UTF-8/;
/** An ASCII sample is the same in windows-1252. */
const REFUSED_FOR_ASCII = { 'UTF-16 without a byte order mark': NOT_UTF8 };
const REFUSED = { ...REFUSED_FOR_ASCII, 'windows-1252': NOT_UTF8 };

const toError = (problems: readonly Problem[]): Error => new Error(problems.map(({ message, hint }) => `${message} (${hint})`).join('\n'));

function unwrap<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  throw toError(result.problems);
}

/** Adapts a reader that takes a path. The file is readable only by its owner, as keys must be. */
const onDisk =
  <T>(read: (path: string) => T) =>
  async (bytes: Uint8Array): Promise<Awaited<T>> => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-saved-'));
    try {
      const path = join(folder, 'file.yaml');
      writeFileSync(path, bytes, { mode: 0o600 });
      return await read(path);
    } finally {
      rmSync(folder, { recursive: true });
    }
  };

const scenario = `name: Prüfung
description: für Jürgen
targets: { api: 'http://127.0.0.1:9' }
tags: { release: 1.10 }
groups:
  callers:
    type: http
    load:
      endpoints: 2000
      shape: [{ ramp: 50%, over: 10s }, { hold: 20s }]
    behavior:
      baseUrl: \${targets.api}
      keepAlive: false
      cookies: true
      requests:
        - { name: Grüße, method: POST, url: /, json: { pin: '0471', von: Jürgen } }
`;

const USERS = [
  ['user', 'password', 'note'],
  ['ann', '0471', 'one, two'],
  ['Jürgen', '1.10', 'a "b"'],
  ['cyd', '+49301234567', 'ß|ü;'],
];

const tableReader = (file: string) => (bytes: Uint8Array) => {
  const { table } = unwrap(readTable({ name: 'people', file, unique: true }, filesOf({ [file]: bytes })));
  return { columns: table.columns, rows: [...table.rows] };
};

const xml = `<?xml version="1.0" encoding="UTF-8"?>
<scenario name="Grüße">
  <send><![CDATA[
    INVITE sip:[service]@[remote_ip] SIP/2.0
    Subject: Grüße
  ]]></send>
  <nop><action><exec play_pcap_audio="media/alaw.pcap"/></action></nop>
</scenario>
`;

const operator = identityFromSeed(new Uint8Array(32).fill(7));
const ticket = unwrap(
  encodeTicket(
    {
      swarmId: 's1',
      swarmKey: new Uint8Array(32),
      operatorKey: operator.publicKey,
      seeds: ['/ip4/127.0.0.1/tcp/7000/p2p/12D3KooWLR2uR3eCPnPXYZRPWm8QmzQ6ZqQ7n8UxzWmKLx8sGLBH'],
      expectNodes: 2,
      witnesses: 1,
      joinWithinMs: 60_000,
      expiresWallMs: 4_000_000_000_000,
      program: 'p',
    },
    (bytes) => operator.sign(bytes),
  ),
);

function keyText(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-key-'));
  const path = join(folder, 'operator.key');
  unwrap(saveIdentity(path, operator));
  const text = readFileSync(path, 'utf8');
  rmSync(folder, { recursive: true });
  return text;
}

const pair = selfSigned();

/** Returns duration, pitch and level, the properties that a listener would notice. */
function audioProperties(bytes: Uint8Array): object {
  const read = readWav(bytes);
  if (!read.ok) throw new Error(read.failure.detail);
  const { samples } = read;
  let crossings = 0;
  let power = 0;
  samples.forEach((sample, at) => {
    if (sample >= 0 !== (samples[at - 1] ?? 0) >= 0) crossings += 1;
    power += sample * sample;
  });
  return {
    ms: Math.round(samples.length / 80) * 10,
    hz: Math.round(crossings / 20) * 10,
    level: Math.round(Math.sqrt(power / samples.length) / 200),
  };
}

export const FILE_KINDS: readonly FileKind[] = [
  {
    name: 'a scenario',
    samples: { text: scenario, words: scenario },
    refused: REFUSED,
    read: onDisk(async (path) => {
      const { notes: _, ...scenario } = unwrap(await readScenarioFile(path, {})).scenario;
      return scenario;
    }),
  },
  { name: 'a CSV table', samples: { text: csvText(USERS), csv: USERS }, refused: REFUSED, read: tableReader('people.csv') },
  { name: 'a workbook', samples: { workbook: USERS }, read: tableReader('people.xlsx') },
  {
    name: "SIPp's scenario",
    samples: { text: xml },
    refused: REFUSED,
    read(bytes) {
      const normalized = unwrap(decodeText(Buffer.from(normalizeSippXml(bytes) ?? bytes)));
      expect(normalized).not.toMatch(/^\ufeff|\r(?!\n)/);
      return { needs: unwrap(sippRequirementsOf(bytes)), given: normalized.replaceAll('\r\n', '\n').trimEnd() };
    },
  },
  {
    name: "SIPp's users",
    samples: { text: 'SEQUENTIAL\nann;one\nJürgen;two\n' },
    refused: REFUSED,
    read(bytes) {
      const { order, rows } = unwrap(readInjection(bytes));
      return { order, rows: [...rows()] };
    },
  },
  { name: 'speech', samples: { speech: 440 }, read: audioProperties },
  {
    name: 'a capture',
    samples: { capture: [1, 2, 3, 4] },
    read(bytes) {
      const read = readRtpStream(bytes);
      if (!read.ok) throw new Error(read.failure.detail);
      return read.stream.packets.map(({ atMs, ticks, payload }) => ({ atMs: Math.round(atMs), ticks, payload: [...payload] }));
    },
  },
  {
    name: 'a ticket',
    samples: { text: `${ticket}\n` },
    refused: REFUSED_FOR_ASCII,
    read: onDisk((path) => unwrap(readTicketArgument(`@${path}`))),
  },
  {
    name: "an operator's key",
    samples: { text: keyText() },
    refused: REFUSED_FOR_ASCII,
    read: onDisk((path) => unwrap(loadIdentity(path)).nodeId),
  },
  {
    name: 'a list of hosts',
    samples: { text: 'Zürich:\n  - { host: 10.0.0.5, user: load, cores: 8, labels: { ort: Zürich } }\n'.replace(/^Zürich/, 'zurich') },
    refused: REFUSED,
    read: onDisk((path) => [...unwrap(readInventory(path))]),
  },
  {
    name: 'a certificate',
    samples: { text: pair.cert },
    refused: { 'UTF-16 without a byte order mark': /contains no certificate.*must be PEM files/ },
    read(bytes) {
      const files = filesOf({ './cert.pem': bytes, './key.pem': pair.key });
      const problems = connectionSettingsProblems({ tls: { ca: './cert.pem', cert: './cert.pem', key: './key.pem' } }, files);
      if (problems.length > 0) throw toError(problems);
      return 'taken';
    },
  },
];

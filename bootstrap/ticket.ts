// Encodes and decodes the ticket, a single string that lets a machine join a swarm: `quilt4-` followed by the base64url
// of the content, the operator's signature and a checksum. The ticket contains the swarm key, so it must never be
// logged.
//
// The checksum is verified first, to distinguish a bad paste from tampering. The signature protects the seeds, expected
// size and expiry. The operator's public key is part of the ticket, so a ticket with another key is simply another
// swarm. Secrets, files and the clock are supplied by the caller.

import { createHash } from 'node:crypto';
import { decode as decodeCbor, encode as encodeCbor } from '@ipld/dag-cbor';
import { isSignedWith, PUBLIC_KEY_BYTES, publicKeyObject, SIGNATURE_BYTES } from '../node/base/binary/ed25519.ts';
import { bytesOf, flagShape, integerOf, listShape, nullOr, type Shape, textOf, tupleOf } from '../node/base/binary/shape-check.ts';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { orNull } from '../node/base/results.ts';
import { COORDINATOR_TIMEOUT_MS } from '../node/core/config.ts';

export interface Ticket {
  /** Identifies the swarm in topics, protocols and hashes: 1 to 40 characters from a-z, 0-9 and '-'. */
  readonly swarmId: string;
  /** 32 bytes: libp2p's pre-shared key. */
  readonly swarmKey: Uint8Array;
  /** 32 bytes: the operator's Ed25519 public key. */
  readonly operatorKey: Uint8Array;
  /** Multiaddrs with /p2p/ID, 1 to 8. */
  readonly seeds: readonly string[];
  /** Number of load nodes that the roster waits for. */
  readonly expectNodes: number;
  /** Number of additional voting witnesses: seeds that generate no load. */
  readonly witnesses: number;
  /**
   * A node leaves if the swarm has not formed within this time after the node started. It is in the ticket so that it
   * does not depend on the coordinator.
   */
  readonly joinWithinMs: number;
  /** Expiry as Unix time in ms. */
  readonly expiresWallMs: number;
  /** Release and build of the program (program-version.ts). All nodes of a run must have the same one. */
  readonly program: string;
  /** The seed coordinates without an election, because the other nodes depend on its process, as with `run`. */
  readonly isLedBySeed?: boolean;
  /** The run may start with this many load nodes if its plan fits on them. Default: all expected nodes. */
  readonly minNodes?: number;
  /** Time for which the coordinator may be unreachable before it counts as lost. Default: 10 s. */
  readonly coordinatorTimeoutMs?: number;
  /** Peer ID of the node that leads the first term. Default: the first of `seeds`. */
  readonly founder?: string;
}

const VERSION = 4;
const PREFIX = `quilt${VERSION}-`;
const CHECKSUM_BYTES = 4;
const TEXT_LENGTH_MAX = 2048;

/** What remains of TEXT_LENGTH_MAX after base64 and the largest values of the other fields. */
const SEEDS_BYTES_MAX = 1000;
const isSeedList = listShape(textOf(256), 8);

export const fitsInTicket = (seeds: readonly string[]): boolean =>
  isSeedList(seeds) && Buffer.byteLength(seeds.join('')) <= SEEDS_BYTES_MAX;

/** The content is the list of these fields' values, in this order. An optional field that is not set is null. */
const FIELD_SHAPES: { readonly [K in keyof Ticket]-?: Shape } = {
  swarmId: (value) => typeof value === 'string' && /^[a-z0-9-]{1,40}$/.test(value),
  swarmKey: bytesOf(32, 32),
  operatorKey: bytesOf(PUBLIC_KEY_BYTES, PUBLIC_KEY_BYTES),
  seeds: (value) => Array.isArray(value) && value.length > 0 && isSeedList(value),
  expectNodes: integerOf(1, 4096),
  witnesses: integerOf(0, 64),
  joinWithinMs: integerOf(1000, 7 * 86_400_000),
  // The latest time that Date can represent.
  expiresWallMs: integerOf(0, 8.64e15),
  program: (value) => typeof value === 'string' && /^[\w.+-]{1,64}$/.test(value),
  isLedBySeed: nullOr(flagShape),
  minNodes: nullOr(integerOf(1, 4096)),
  coordinatorTimeoutMs: nullOr(integerOf(COORDINATOR_TIMEOUT_MS.min, COORDINATOR_TIMEOUT_MS.max)),
  founder: nullOr(textOf(128)),
};
const FIELDS = Object.keys(FIELD_SHAPES) as (keyof Ticket)[];
const isContent = tupleOf(Object.values(FIELD_SHAPES));

/**
 * `sign` uses the operator's key. The result has about 330 characters with one seed. Fails with QUILT_TICKET_CONTENT if
 * a value is out of range.
 */
export function encodeTicket(ticket: Ticket, sign: (bytes: Uint8Array) => Uint8Array): Result<string> {
  const content = FIELDS.map((field) => ticket[field] ?? null);
  if (!isContent(content)) return fail(INVALID_CONTENT);
  const signed = encodeCbor(content);
  const body = Buffer.concat([sign(signedBytes(signed)), signed]);
  return ok(`${PREFIX}${Buffer.concat([body, checksum(body)]).toString('base64url')}`);
}

/** Returns the peer ID of the node that leads the first term. */
export const founderOf = ({ founder, seeds }: Pick<Ticket, 'founder' | 'seeds'>): string => founder ?? seeds[0]?.split('/').at(-1) ?? '';

/** Whether the text appears to contain a ticket, at any position. */
export const looksLikeTicket = (text: string): boolean => /quilt\d+-/.test(text);

/** Maximum number of fragments into which a mail client may have split a ticket. Text after the ticket can look like further fragments. */
const PARTS_MAX = 60;

/**
 * Extracts and verifies the ticket in pasted text, ignoring a surrounding command, quotes, mail quoting (`> `), white
 * space and invisible characters. The checksum determines where the ticket ends.
 */
export function decodeTicket(text: string, nowWallMs: number): Result<Ticket> {
  const [, version, rest = ''] = /quilt(\d+)-(.*)/s.exec(text.slice(0, TEXT_LENGTH_MAX * 2)) ?? [];
  if (version === undefined) return fail(NOT_A_TICKET);
  if (version !== String(VERSION)) return fail(unsupportedVersionProblem(version));
  let compact = PREFIX;
  let body: Buffer | null = null;
  for (const part of rest.split(/[^\w-]+/, PARTS_MAX)) {
    compact += part;
    body = checkedBody(compact);
    if (body !== null) break;
  }
  if (body === null) return fail(DAMAGED);

  const signature = body.subarray(0, SIGNATURE_BYTES);
  const content = body.subarray(SIGNATURE_BYTES);
  const ticket = readContent(content);
  if (ticket === null) return fail(DAMAGED);
  if (!isSignedWith(publicKeyObject(ticket.operatorKey), signedBytes(content), signature)) return fail(FORGED);
  if (nowWallMs >= ticket.expiresWallMs) return fail(expiredProblem(ticket.expiresWallMs));
  return ok(ticket);
}

/** Returns the signature and content, or null if the checksum does not match. */
function checkedBody(compact: string): Buffer | null {
  if (compact.length > TEXT_LENGTH_MAX) return null;
  const encoded = compact.slice(PREFIX.length);
  const bytes = Buffer.from(encoded, 'base64url');
  // The last base64 character has unused bits and the decoder skips invalid characters, so require the canonical encoding.
  if (bytes.toString('base64url') !== encoded || bytes.length <= SIGNATURE_BYTES + CHECKSUM_BYTES) return null;
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  return checksum(body).equals(bytes.subarray(-CHECKSUM_BYTES)) ? body : null;
}

function readContent(bytes: Uint8Array): Ticket | null {
  // The decoded keys take the class of these bytes, and some methods of a Buffer differ from those of a Uint8Array.
  const content: unknown = orNull(() => decodeCbor(new Uint8Array(bytes)));
  if (!Array.isArray(content) || !isContent(content)) return null;
  return Object.fromEntries(FIELDS.map((field, index) => [field, content[index]]).filter(([, value]) => value !== null)) as Ticket;
}

function signedBytes(content: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(`quilt ticket ${VERSION}\n`), content]);
}

function checksum(body: Uint8Array): Buffer {
  return createHash('sha256').update(PREFIX).update(body).digest().subarray(0, CHECKSUM_BYTES);
}

const NOT_A_TICKET: Problem = {
  code: 'QUILT_TICKET_MALFORMED',
  message: 'this is not a ticket',
  hint: `a ticket starts with ${PREFIX}; copy the whole line that seed, run or launch printed`,
};
const DAMAGED: Problem = {
  code: 'QUILT_TICKET_DAMAGED',
  message: 'the ticket is incomplete or corrupted: its checksum does not match',
  hint: 'copy the whole ticket again',
};
const FORGED: Problem = {
  code: 'QUILT_TICKET_FORGED',
  message: 'the ticket was altered after its operator signed it',
  hint: 'do not use it; ask the operator for a ticket over another channel',
};
const INVALID_CONTENT: Problem = {
  code: 'QUILT_TICKET_CONTENT',
  message: 'the values for the ticket are invalid',
  hint: 'a ticket needs a swarm ID of a-z, 0-9 and -, one to eight seed addresses, 1 to 4096 expected nodes, and at most 64 witnesses',
};

function unsupportedVersionProblem(version: string): Problem {
  return {
    code: 'QUILT_TICKET_VERSION',
    message: `the ticket is from another release: it has version ${version.slice(0, 9)}, but this program reads version ${VERSION}`,
    hint: 'use the release of quilt-swarm that created the ticket, or install this one on all machines and start a new swarm',
  };
}

function expiredProblem(expiresWallMs: number): Problem {
  return {
    code: 'QUILT_TICKET_EXPIRED',
    message: `the ticket expired at ${new Date(expiresWallMs).toISOString()}`,
    hint: "ask the operator for a new one; if it should still be valid, check this machine's clock",
  };
}

// The ticket: one pasteable string that makes a machine a member of a swarm. `quilt2-` and the base64url of content,
// operator's signature and checksum. The checksum tells a bad paste from a forgery: it fails first, and the advice
// differs. The signature binds what a holder could otherwise alter before passing the ticket on (seeds, expected size,
// expiry); the operator's public key is in the ticket itself, so a wholly new ticket is a new swarm and not a forgery
// of this one. The ticket contains the swarm key: whoever reads it can join, so it is never logged. Pure but for
// node:crypto's hash and verification; secrets, files and the clock are the caller's.

import { createHash } from 'node:crypto';
import { decode as decodeCbor, encode as encodeCbor } from '@ipld/dag-cbor';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { COORDINATOR_TIMEOUT_MS } from '../node/core/config.ts';
import { isSignedWith, PUBLIC_KEY_BYTES, publicKeyObject, SIGNATURE_BYTES } from '../node/wire/ed25519.ts';
import { bytesOf, fields, flagShape, integerOf, listOf, optional, type Shape, textOf, tupleOf } from '../node/wire/shape-check.ts';

export interface Ticket {
  /** Names the swarm in topics, protocols and hashes: 1 to 40 of a-z, 0-9 and '-'. */
  readonly swarmId: string;
  /** 32 bytes: libp2p's pre-shared key. */
  readonly swarmKey: Uint8Array;
  /** 32 bytes: the operator's Ed25519 public key. */
  readonly operatorKey: Uint8Array;
  /** Multiaddrs with /p2p/ID, 1 to 8. */
  readonly seeds: readonly string[];
  /** Load nodes that the roster waits for. */
  readonly expectNodes: number;
  /** Voting witnesses beside them: seeds that carry no load. */
  readonly witnesses: number;
  /**
   * The swarm must have formed this long after a node's start, or the node leaves: the same for all, whoever
   * coordinates.
   */
  readonly joinWithinMs: number;
  /** Wall clock, ms since 1970. */
  readonly expiresWallMs: number;
  /**
   * The program that the swarm runs, release and build (commands/parts/program-version.ts): nodes of a run must be the
   * same.
   */
  readonly program: string;
  /**
   * The seed coordinates without a vote, because the others cannot live without its process: nodes of `run`. Tickets of
   * before have no such value.
   */
  readonly isLedBySeed?: boolean;
  /** The run may start with this many load nodes if its plan fits on them. Default: all expected nodes. */
  readonly minNodes?: number;
  /** How long the coordinator may be unreachable before it counts as lost. Default: 10 s. */
  readonly coordinatorTimeoutMs?: number;
  /** Peer id of the node that leads the first term. Default: the first of `seeds`. */
  readonly founder?: string;
}

type TicketOptions = Pick<Ticket, 'minNodes' | 'coordinatorTimeoutMs' | 'founder'>;

const VERSION = 2;
const PREFIX = `quilt${VERSION}-`;
/** A ticket with options differs only in its prefix, so that an earlier release names the version as the reason for refusing it. */
const VERSION_WITH_OPTIONS = 3;
const CHECKSUM_BYTES = 4;
const TEXT_LENGTH_MAX = 2048;

const contentShapes: readonly Shape[] = [
  (value) => typeof value === 'string' && /^[a-z0-9-]{1,40}$/.test(value),
  bytesOf(32, 32),
  bytesOf(PUBLIC_KEY_BYTES, PUBLIC_KEY_BYTES),
  (value) => Array.isArray(value) && value.length > 0 && listOf(textOf(256), 8)(value),
  integerOf(1, 4096),
  integerOf(0, 64),
  integerOf(1000, 7 * 86_400_000),
  // The last moment that Date can write.
  integerOf(0, 8.64e15),
  (value) => typeof value === 'string' && /^[\w.+-]{1,64}$/.test(value),
  optional(flagShape),
  optional(
    fields<TicketOptions>({
      minNodes: optional(integerOf(1, 4096)),
      coordinatorTimeoutMs: optional(integerOf(COORDINATOR_TIMEOUT_MS.min, COORDINATOR_TIMEOUT_MS.max)),
      founder: optional(textOf(128)),
    }),
  ),
];
const isContent = tupleOf(contentShapes);

/**
 * `sign` is the operator's. Problem: QUILT_TICKET_CONTENT when a value is out of bounds. About 330 characters with one
 * seed.
 */
export function encodeTicket(ticket: Ticket, sign: (bytes: Uint8Array) => Uint8Array): Result<string> {
  const content = [
    ticket.swarmId,
    ticket.swarmKey,
    ticket.operatorKey,
    ticket.seeds,
    ticket.expectNodes,
    ticket.witnesses,
    ticket.joinWithinMs,
    ticket.expiresWallMs,
    ticket.program,
    ...optionalContent(ticket),
  ];
  if (!isContent(content)) return fail(CONTENT);
  const signed = encodeCbor(content);
  const body = Buffer.concat([sign(signedBytes(signed)), signed]);
  const version = content.length === contentShapes.length ? VERSION_WITH_OPTIONS : VERSION;
  return ok(`quilt${version}-${Buffer.concat([body, checksum(body)]).toString('base64url')}`);
}

/** A ticket without options has the same bytes as those of earlier releases. */
function optionalContent({ isLedBySeed = false, expectNodes, minNodes, coordinatorTimeoutMs, founder }: Ticket): unknown[] {
  const defaults: Record<string, number> = { minNodes: expectNodes, coordinatorTimeoutMs: COORDINATOR_TIMEOUT_MS.default };
  const options = Object.entries({ minNodes, coordinatorTimeoutMs, founder }).filter(
    ([name, value]) => value !== undefined && value !== defaults[name],
  );
  if (options.length > 0) return [isLedBySeed, Object.fromEntries(options)];
  return isLedBySeed ? [true] : [];
}

/** The peer id of the node that leads the first term. */
export const founderOf = ({ founder, seeds }: Pick<Ticket, 'founder' | 'seeds'>): string => founder ?? seeds[0]?.split('/').at(-1) ?? '';

/** Whether somebody meant a ticket: one may stand anywhere in what was pasted. */
export const isLikeTicket = (text: string): boolean => /quilt\d+-/.test(text);

/** Breaks within a ticket that mail clients make; what follows it may look like a part of it. */
const PARTS_MAX = 60;

/**
 * The ticket in what was pasted: a whole command, quotes, the `> ` of a mail, white space and marks that nobody sees
 * are no part of it. The checksum tells where it ends.
 */
export function decodeTicket(text: string, nowWallMs: number): Result<Ticket> {
  const [, version, rest = ''] = /quilt(\d+)-(.*)/s.exec(text.slice(0, TEXT_LENGTH_MAX * 2)) ?? [];
  if (version === undefined) return fail(NOT_A_TICKET);
  if (version !== String(VERSION) && version !== String(VERSION_WITH_OPTIONS)) return fail(otherVersion(version));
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
  if (nowWallMs >= ticket.expiresWallMs) return fail(expired(ticket.expiresWallMs));
  return ok(ticket);
}

/** Signature and content, or null when the checksum says that characters are missing or changed. */
function checkedBody(compact: string): Buffer | null {
  if (compact.length > TEXT_LENGTH_MAX) return null;
  const encoded = compact.slice(PREFIX.length);
  const bytes = Buffer.from(encoded, 'base64url');
  // The last character of base64 has spare bits, and the decoder skips what is not base64: only the exact spelling
  // counts.
  if (bytes.toString('base64url') !== encoded || bytes.length <= SIGNATURE_BYTES + CHECKSUM_BYTES) return null;
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  return checksum(body).equals(bytes.subarray(-CHECKSUM_BYTES)) ? body : null;
}

function readContent(bytes: Uint8Array): Ticket | null {
  try {
    const content: unknown = decodeCbor(bytes);
    if (!Array.isArray(content) || !isContent(content)) return null;
    const [swarmId, swarmKey, operatorKey, seeds, expectNodes, witnesses, joinWithinMs, expiresWallMs, program, isLedBySeed] = content;
    return {
      swarmId,
      swarmKey: new Uint8Array(swarmKey),
      operatorKey: new Uint8Array(operatorKey),
      seeds,
      expectNodes,
      witnesses,
      joinWithinMs,
      expiresWallMs,
      program,
      ...(isLedBySeed === true ? { isLedBySeed } : {}),
      ...(content[10] as TicketOptions | undefined),
    };
  } catch {
    return null;
  }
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
  hint: `a ticket starts with ${PREFIX} or quilt${VERSION_WITH_OPTIONS}-; copy the whole line that seed, run or launch printed`,
};
const DAMAGED: Problem = {
  code: 'QUILT_TICKET_DAMAGED',
  message: 'the ticket is incomplete or a character was changed: its checksum does not fit',
  hint: 'copy it again, to the last character',
};
const FORGED: Problem = {
  code: 'QUILT_TICKET_FORGED',
  message: 'the ticket was altered after its operator signed it',
  hint: 'do not use it; ask the operator for a ticket over another channel',
};
const CONTENT: Problem = {
  code: 'QUILT_TICKET_CONTENT',
  message: 'a ticket cannot carry these values',
  hint: 'swarm id of a-z, 0-9 and -, one to eight seed addresses, 1 to 4096 expected nodes, at most 64 witnesses',
};

function otherVersion(version: string): Problem {
  return {
    code: 'QUILT_TICKET_VERSION',
    message: `the ticket is of version ${version.slice(0, 9)}, this program reads versions ${VERSION} and ${VERSION_WITH_OPTIONS}`,
    hint: 'use the version of quilt-swarm that made the ticket',
  };
}

function expired(expiresWallMs: number): Problem {
  return {
    code: 'QUILT_TICKET_EXPIRED',
    message: `the ticket expired at ${new Date(expiresWallMs).toISOString()}`,
    hint: 'ask the operator for a new one; if you think it is still good, check the clock of this machine',
  };
}

// The signatures of window delivery (P7). A voter signs each batch, and each window carries one of two proofs:
// - signed: the author's signature of the number and the payload. Any voter may store the window, but only unchanged.
// - entrusted: a token that lets one aggregator store the window and merge it. Tokens are successive links of a hash
//   chain, as in S/KEY (RFC 1760). The author signs the end of the chain with the aggregator's name and the first number,
//   and reveals one link with each window. A voter therefore verifies one signature for CHAIN_LENGTH windows.

import { createHash, createHmac, hash, type KeyObject, sign } from 'node:crypto';
import { isSignedWith, privateKeyObject, publicKeyObject, publicKeyOfNode, SIGNATURE_BYTES } from '../../base/binary/ed25519.ts';
import { type DeliveryProofs, type ProofKind, type ProvenWindow, voterOf, type WindowBatch } from '../delivery/messages.ts';
import type { NodeId, WindowFrame } from '../messages.ts';

/** Verifying a token without a cached predecessor takes up to this many hashes, which costs about as much as its signature. */
const CHAIN_LENGTH = 64;
const TOKEN_BYTES = 16;
/** The signature, the position in the chain, and the token. */
export const ENTRUSTED_PROOF_BYTES = SIGNATURE_BYTES + 1 + TOKEN_BYTES;
/** Node IDs arrive from the network, so a cache is cleared at this size. */
const CACHE_ENTRIES_MAX = 16_384;

export interface NodeKeys {
  /** Only this node knows it. */
  readonly secret: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
  readonly verify: (node: NodeId, bytes: Uint8Array, signature: Uint8Array) => boolean;
}

/** Returns the proof for one of this node's windows. With an aggregator, it entrusts the window to that voter. */
export type Prover = (frame: WindowFrame, aggregator: NodeId | null) => Uint8Array;

interface ChainLink {
  readonly first: number;
  readonly position: number;
  readonly signature: Buffer;
  readonly token: Buffer;
}

function cacheValue<T>(cache: Map<string, T>, key: string, value: T): T {
  if (cache.size >= CACHE_ENTRIES_MAX) cache.clear();
  cache.set(key, value);
  return value;
}

/** `privateKey` is the 32-byte seed of the node's identity. */
export function ed25519Keys(privateKey: Uint8Array): NodeKeys {
  const signingKey = privateKeyObject(privateKey);
  const keys = new Map<NodeId, KeyObject | null>();
  const keyOf = (node: NodeId): KeyObject | null => keys.get(node) ?? cacheValue(keys, node, publicKeyObject(publicKeyOfNode(node)));
  return {
    secret: privateKey,
    sign: (bytes) => sign(null, bytes, signingKey),
    verify: (node, bytes, signature) => isSignedWith(keyOf(node), bytes, signature),
  };
}

/** The prefix provides domain separation from everything else that a node's key signs. */
const statement = (...parts: readonly (string | number)[]): Buffer => Buffer.from(`quilt delivery ${JSON.stringify(parts)}`);

const windowStatement = (swarmId: string, { number, payload }: WindowFrame): Buffer =>
  statement(swarmId, 'window', number, hash('sha256', payload));

const chainStatement = (swarmId: string, aggregator: NodeId, first: number, end: Buffer): Buffer =>
  statement(swarmId, 'chain', aggregator, first, end.toString('hex'));

function batchStatement(swarmId: string, { origin, seq, groups }: Omit<WindowBatch, 'signature'>): Buffer {
  const layout = groups.map((group) => group.map(({ node, frame }) => [node, frame.number, frame.payload.length, frame.proof.length]));
  const digest = createHash('sha256').update(JSON.stringify(layout));
  for (const group of groups) for (const { frame } of group) digest.update(frame.payload).update(frame.proof);
  return statement(swarmId, 'batch', origin, seq, digest.digest('hex'));
}

/** Returns the token of the window that is `steps` earlier in the chain. */
function earlierToken(token: Buffer, steps: number): Buffer {
  let earlier = token;
  for (let step = 0; step < steps; step++) earlier = hash('sha256', earlier, 'buffer').subarray(0, TOKEN_BYTES);
  return earlier;
}

export function createProver(swarmId: string, keys: NodeKeys): Prover {
  let chain: { readonly aggregator: NodeId; readonly first: number; readonly signature: Uint8Array; readonly tokens: Buffer[] } | undefined;
  let nextNumber = 0;
  const derive = (...parts: readonly (string | number)[]): Buffer =>
    createHmac('sha256', keys.secret)
      .update(statement(swarmId, ...parts))
      .digest();
  // Nodes renew their chains in different seconds, so that a voter does not have to verify all their signatures together.
  const renewalOffset = derive('phase')[0]! % CHAIN_LENGTH;

  const startChain = (aggregator: NodeId, first: number): NonNullable<typeof chain> => {
    const tokens: Buffer[] = [derive('seed', aggregator, first).subarray(0, TOKEN_BYTES)];
    while (tokens.length < CHAIN_LENGTH) tokens.unshift(earlierToken(tokens[0]!, 1));
    return { aggregator, first, tokens, signature: keys.sign(chainStatement(swarmId, aggregator, first, earlierToken(tokens[0]!, 1))) };
  };

  return (frame, aggregator) => {
    if (aggregator === null) return keys.sign(windowStatement(swarmId, frame));
    const { number } = frame;
    // A token reveals all earlier ones, so a chain must not skip a window that went elsewhere.
    if (chain?.aggregator !== aggregator || number !== nextNumber || number % CHAIN_LENGTH === renewalOffset)
      chain = startChain(aggregator, number);
    nextNumber = number + 1;
    const position = number - chain.first;
    return Buffer.concat([chain.signature, Uint8Array.of(position), chain.tokens[position]!]);
  };
}

export function createProofs(swarmId: string, keys: NodeKeys): DeliveryProofs {
  /** The latest valid link, by author and aggregator. This cache never changes a result. */
  const verified = new Map<string, ChainLink>();

  const extendsChain = (link: ChainLink, verifiedLink: ChainLink | undefined): boolean =>
    verifiedLink?.first === link.first &&
    verifiedLink.position <= link.position &&
    verifiedLink.signature.equals(link.signature) &&
    verifiedLink.token.equals(earlierToken(link.token, link.position - verifiedLink.position));

  const isEntrusted = ({ node, frame }: ProvenWindow, aggregator: NodeId): boolean => {
    // A copy, because the cache must not keep the whole message alive.
    const proof = Buffer.from(new Uint8Array(frame.proof).buffer);
    const position = proof[SIGNATURE_BYTES]!;
    if (position >= CHAIN_LENGTH) return false;
    const [signature, token] = [proof.subarray(0, SIGNATURE_BYTES), proof.subarray(-TOKEN_BYTES)];
    const link = { first: frame.number - position, position, signature, token };
    const key = `${node} ${aggregator}`;
    const isValid =
      extendsChain(link, verified.get(key)) ||
      keys.verify(node, chainStatement(swarmId, aggregator, link.first, earlierToken(token, position + 1)), signature);
    if (isValid) cacheValue(verified, key, link);
    return isValid;
  };

  return {
    checkWindow(window, voter): ProofKind | null {
      const { node, frame } = window;
      if (frame.proof.length === ENTRUSTED_PROOF_BYTES) return isEntrusted(window, voter) ? 'entrusted' : null;
      return keys.verify(node, windowStatement(swarmId, frame), frame.proof) ? 'signed' : null;
    },
    signBatch: (batch) => keys.sign(batchStatement(swarmId, batch)),
    isBatchSigned: (batch) => keys.verify(voterOf(batch.origin), batchStatement(swarmId, batch), batch.signature),
  };
}

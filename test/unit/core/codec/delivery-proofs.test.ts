// Tests window proofs and batch signatures (P7) with real Ed25519 keys.

import { describe, expect, it } from 'vitest';
import { identityFromSeed } from '../../../../node/adapters/identity.ts';
import { publicKeyOfNode } from '../../../../node/base/binary/ed25519.ts';
import { createProofs, createProver, ed25519Keys } from '../../../../node/core/codec/delivery-proofs.ts';
import type { ProvenFrame, ProvenWindow, WindowBatch } from '../../../../node/core/delivery/messages.ts';

const identityOf = (fill: number) => identityFromSeed(new Uint8Array(32).fill(fill));
const [author, voter, other] = [identityOf(1), identityOf(2), identityOf(3)];
const proofsOf = (swarmId = 'swarm') => createProofs(swarmId, ed25519Keys(voter.seed));

function startAuthor(): (number: number, aggregator: string | null) => ProvenWindow {
  const prove = createProver('swarm', ed25519Keys(author.seed));
  return (number, aggregator) => {
    const frame = { number, payload: Uint8Array.of(1, 2, 3) };
    return { node: author.nodeId, frame: { ...frame, proof: prove(frame, aggregator) } };
  };
}

const withFrame = (window: ProvenWindow, change: Partial<ProvenFrame>): ProvenWindow => ({
  ...window,
  frame: { ...window.frame, ...change },
});

it('extracts the public key from a node ID', () => {
  for (const { nodeId, publicKey } of Array.from({ length: 20 }, (_, fill) => identityOf(fill)))
    expect([...publicKeyOfNode(nodeId)]).toEqual([...publicKey]);
  for (const name of ['', 'seed', `1${'z'.repeat(51)}`, `1${author.nodeId}`]) expect(publicKeyOfNode(name)).toHaveLength(0);
});

it('accepts only one node ID per key, so a voter cannot duplicate a window under an alias', () => {
  // The numeric value of the author's ID with one extra hexadecimal digit.
  const alias = '1LKeBuq61FLwpzGrcoYzW23Lrs2vN7zjNDexLZGsgjjkY62Y59S7';
  expect(proofsOf().checkWindow({ ...startAuthor()(1, null), node: alias }, voter.nodeId)).toBeNull();
});

describe.each([
  ['signed', null],
  ['entrusted', voter.nodeId],
])('a window that is %s', (kind, aggregator) => {
  const window = startAuthor()(5, aggregator);

  it('is valid only for its author, number and swarm', () => {
    const proofs = proofsOf();
    expect(proofs.checkWindow(window, voter.nodeId)).toBe(kind);
    expect(proofs.checkWindow({ ...window, node: other.nodeId }, voter.nodeId)).toBeNull();
    expect(proofs.checkWindow(withFrame(window, { number: 6 }), voter.nodeId)).toBeNull();
    expect(proofsOf('another').checkWindow(window, voter.nodeId)).toBeNull();
  });

  it('is invalid with a corrupted proof, even after the intact proof was verified', () => {
    const proofs = proofsOf();
    const proof = new Uint8Array(window.frame.proof);
    proofs.checkWindow(window, voter.nodeId);
    for (const damaged of [new Uint8Array(0), proof.subarray(1), ...[...proof].map((byte, index) => proof.with(index, byte ^ 1))])
      expect(proofs.checkWindow(withFrame(window, { proof: damaged }), voter.nodeId)).toBeNull();
  });
});

it('lets any voter store a signed window, but not change it', () => {
  const window = startAuthor()(1, null);
  expect(proofsOf().checkWindow(window, other.nodeId)).toBe('signed');
  expect(proofsOf().checkWindow(withFrame(window, { payload: Uint8Array.of(1, 2, 4) }), voter.nodeId)).toBeNull();
});

it('lets only the chosen aggregator store an entrusted window, and no later one', () => {
  const window = startAuthor()(1, voter.nodeId);
  const proofs = proofsOf();
  expect(proofs.checkWindow(window, voter.nodeId)).toBe('entrusted');
  expect(proofs.checkWindow(window, other.nodeId)).toBeNull();
  const atNextPosition = new Uint8Array(window.frame.proof).with(64, 1);
  expect(proofs.checkWindow(withFrame(window, { number: 2, proof: atNextPosition }), voter.nodeId)).toBeNull();
});

it('starts a new hash chain after a window that the aggregator did not receive', () => {
  const closeWindow = startAuthor();
  const positions = [1, 2, 4, 5].map((number) => closeWindow(number, voter.nodeId).frame.proof[64]);
  expect(positions).toEqual([0, 1, 0, 1]);
});

it('verifies one signature for 64 entrusted windows, and accepts them in any order', () => {
  const closeWindow = startAuthor();
  const windows = Array.from({ length: 128 }, (_, index) => closeWindow(index + 1, voter.nodeId));
  const keys = ed25519Keys(voter.seed);
  let verified = 0;
  const proofs = createProofs('swarm', { ...keys, verify: (...input) => ++verified > 0 && keys.verify(...input) });
  const kindsOf = (list: readonly ProvenWindow[]) => [...new Set(list.map((window) => proofs.checkWindow(window, voter.nodeId)))];
  expect(kindsOf(windows)).toEqual(['entrusted']);
  // The first chain is shorter, by an amount that differs between nodes.
  expect(verified).toBe(3);
  expect(kindsOf(windows.toReversed())).toEqual(['entrusted']);
});

it("covers every part of a batch with the signature of its origin's voter", () => {
  const closeWindow = startAuthor();
  const [first, second] = [closeWindow(1, voter.nodeId), closeWindow(2, voter.nodeId)];
  const proofs = proofsOf();
  const content = { origin: `${voter.nodeId}/1`, seq: 1, groups: [[first, second]] };
  const batch = { ...content, signature: proofs.signBatch(content) };
  expect(proofs.isBatchSigned(batch)).toBe(true);
  const changes: Partial<WindowBatch>[] = [
    { origin: `${other.nodeId}/1` },
    { origin: `${voter.nodeId}/2` },
    { seq: 2 },
    { groups: [[first], [second]] },
    { groups: [[first, withFrame(second, { payload: Uint8Array.of(1, 2, 4) })]] },
    { groups: [[first, withFrame(second, { proof: first.frame.proof })]] },
  ];
  for (const change of changes) expect(proofs.isBatchSigned({ ...batch, ...change })).toBe(false);
});

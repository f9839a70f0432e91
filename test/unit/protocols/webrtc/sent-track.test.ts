// Tests what a published track expects of its peer around a hold.

import { expect, it, vi } from 'vitest';
import { SentTrack } from '../../../../node/protocols/webrtc/sent-track.ts';
import type { PeerInit } from '../../../../node/protocols/webrtc/types.ts';

it('expects no delivery of a track that is held before its first report, until it resumes', () => {
  const open = vi.fn();
  const track = new SentTrack('audio', [], { timeoutMs: 10_000, expectations: { open } } as unknown as PeerInit, 0);
  track.setNegotiated(true, 0);
  track.setNegotiated(false, 10);
  track.measure(20_000, false, false);
  expect(open).not.toHaveBeenCalled();
  track.setNegotiated(true, 20_000);
  track.measure(29_000, false, false);
  expect(open.mock.calls).toEqual([['audio-out', 1_000]]);
});

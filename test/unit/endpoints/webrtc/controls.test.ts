// Tests a script's control of a WebRTC participant across speaker turns and reconnections.

import { expect, it } from 'vitest';
import { VisitControls } from '../../../../node/endpoints/webrtc/controls.ts';
import type { PeerConnection } from '../../../../node/protocols/webrtc/peer.ts';

it('a participant talks only in its turn and while it is not muted, also on a new connection', () => {
  const controls = new VisitControls(false);
  const states: boolean[] = [];
  const peer = { setTalking: (isTalking: boolean) => void states.push(isTalking) } as PeerConnection;
  controls.setMuted(true);
  const turns = controls.microphoneOf(peer);
  turns.setTalking(true);
  controls.setMuted(false);
  turns.setTalking(false);
  controls.setMuted(false);
  expect(states).toEqual([false, false, true, false, false]);
});

it('a message waits for the channel of the next visit, and fails when the session ends', async () => {
  const controls = new VisitControls(true);
  const sent: string[] = [];
  controls.channelOpened((text) => sent.push(`old ${text}`) > 0);
  controls.visitEnded();
  const sending = controls.data?.send('hello');
  controls.channelOpened((text) => sent.push(`new ${text}`) > 0);
  expect([await sending, sent]).toEqual([true, ['new hello']]);
  controls.visitEnded();
  controls.close();
  expect(await controls.data?.send('late')).toBe(false);
});

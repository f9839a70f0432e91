// Tests the keyframe request of RFC 5168, which a peer need not support.

import { expect, it } from 'vitest';
import { answer, createScene } from '../../../support/sip/sipstack-calls.ts';

it('asks for a keyframe in an INFO, whose rejection is no event', async () => {
  const scene = await createScene();
  const call = scene.invite();
  scene.advanceTo(10);
  scene.reply(scene.lastSent('INVITE'), 200, answer);
  scene.advanceTo(20);
  call.requestFastUpdate();
  scene.advanceTo(30);
  expect(scene.lastSent('INFO')).toMatch(/media_control\+xml.*<picture_fast_update/s);
  scene.reply(scene.lastSent('INFO'), 415);
  scene.advanceTo(40);
  expect(scene.lines.at(-1)).toContain('< 415');
  expect(call.state()).toBe('established');
  await scene.end();
});

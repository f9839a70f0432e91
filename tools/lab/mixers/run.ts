// Usage: node tools/lab/mixers/run.ts
// Keeps Asterisk ConfBridge and Janus AudioBridge running until Ctrl-C, so that scenarios can be tried against them.

import { once } from 'node:events';
import { out } from '../../../node/adapters/terminal.ts';
import { startJanus } from '../janus/janus.ts';
import { requestAudioBridge } from './audiobridge.ts';
import { CONFBRIDGE_MODES, CONFBRIDGE_PIN, startConfBridge } from './confbridge.ts';

const [confBridge, janus] = await Promise.all([startConfBridge(), startJanus()]);
for (let room = 10; room < 30; room++) await requestAudioBridge(janus, 'create', room);
for (let room = 20; room < 30; room++) await requestAudioBridge(janus, 'mute_room', room);

out(`ConfBridge: sip:127.0.0.1:${confBridge.sipPort} and h323:127.0.0.1:${confBridge.h323Port}, with the PIN ${CONFBRIDGE_PIN}`);
for (const [mode, { prefix }] of Object.entries(CONFBRIDGE_MODES)) out(`  ${prefix}ROOM  ${mode}`);
out(`AudioBridge: ${janus.url}, with the healthy rooms 10 to 19 and the muted rooms 20 to 29`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await Promise.all([confBridge.stop(), janus.stop()]);

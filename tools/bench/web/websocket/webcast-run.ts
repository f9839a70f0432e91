// A webcast scenario for `quilt-swarm run`: connected viewers, and a speaker who broadcasts a message every ten seconds
// through the C server, which sends no messages itself.

import { openFilesMax } from '../../../../node/adapters/open-files.ts';
import { type BenchHarness, type BenchProcess, HOST } from '../../media/harness/harness.ts';
import { CONNECTIONS_PER_PROCESS, startWebcast, viewerOf } from './audience.ts';

const PORT = 9_320;
const PING_MS = 10_000;
const SPEAK_PER_S = 0.1;
/** File descriptors that each server process reserves for other uses than viewers. */
const FILES_RESERVED = 100;

export interface WebcastSize {
  readonly viewers: number;
  readonly joinS: number;
  readonly holdS: number;
}

export function webcastOf(name: string, { viewers, joinS, holdS }: WebcastSize): string {
  const url = `ws://${HOST}:${PORT}/`;
  const message = { id: '${message.id}', at: '${message.sentAtMs}', body: '${message.padding}' };
  const speaker = { url, send: { rate: SPEAK_PER_S, size: 200, json: message } };
  const shape = [{ ramp: '100%', over: `${joinS}s` }, { hold: `${holdS}s` }];
  return JSON.stringify({
    name,
    groups: {
      viewers: { type: 'websocket', load: { endpoints: viewers, shape }, gracefulStop: '20s', behavior: viewerOf(url) },
      speaker: { type: 'websocket', load: { endpoints: 1, shape: [{ step: 1, for: `${joinS + holdS}s` }] }, behavior: speaker },
    },
  });
}

export function startRelayWebcast(harness: BenchHarness, viewers: number): Promise<BenchProcess> {
  const processes = Math.ceil((viewers + FILES_RESERVED) / Math.min(CONNECTIONS_PER_PROCESS, openFilesMax() - FILES_RESERVED));
  return startWebcast(harness, processes, 0, PING_MS, PORT);
}

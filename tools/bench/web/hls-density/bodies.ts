// The baseline client: each viewer requests the playlist and a segment every two seconds with undici's `dispatch`, its
// fastest interface, and discards the bodies. It has no player and records no metrics. It prints the number of
// segments so far for each line of input.

import { Pool } from 'undici';

const [viewers, url = '', segmentMs] = process.argv.slice(2);
const pool = new Pool(url, { connections: null, pipelining: 1 });
let segments = 0;

function read(path: string, onEnd: () => void): void {
  pool.dispatch(
    { path, method: 'GET' },
    { onRequestStart() {}, onResponseStart() {}, onResponseData() {}, onResponseEnd: onEnd, onResponseError() {} },
  );
}

function watch(): void {
  let number = 0;
  setInterval(() => read('/live.m3u8', () => read(`/${number++}.ts`, () => segments++)), Number(segmentMs));
}

for (let index = 0; index < Number(viewers); index++) setTimeout(watch, (index * Number(segmentMs)) / Number(viewers));
process.stdin.on('data', () => process.stdout.write(`${segments}\n`));

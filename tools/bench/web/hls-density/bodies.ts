// The baseline client: each viewer requests the playlist and a segment every two seconds with undici, and reads the
// bodies. It has no player and records no metrics.

import { Agent, request } from 'undici';

const [viewers, url = '', segmentMs] = process.argv.slice(2);
const agent = new Agent({ connections: null, pipelining: 1, connect: { rejectUnauthorized: false } });

async function read(path: string): Promise<void> {
  const { body } = await request(new URL(path, url), { dispatcher: agent });
  for await (const _ of body);
}

function watch(): void {
  let number = 0;
  setInterval(() => {
    const fetchSegment = async (): Promise<void> => {
      await read('/live.m3u8');
      await read(`/${number++}.ts`);
    };
    fetchSegment().catch(() => {});
  }, Number(segmentMs));
}

for (let index = 0; index < Number(viewers); index++) setTimeout(watch, (index * Number(segmentMs)) / Number(viewers));

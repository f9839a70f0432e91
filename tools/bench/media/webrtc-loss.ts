// Benchmark `webrtc-loss`: the loss that WHIP publishers and WHEP viewers report, against the loss that a firewall
// applies. Each case has its own MediaMTX in one network namespace, and one run covers all of them. The firewall counts
// the packets that it sees and drops, which gives the applied loss of each media kind.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { type LabHost, openNetwork } from '../../lab/network.ts';
import { root, sleep } from './harness/harness.ts';

export const about = 'loss reported by WebRTC publishers and viewers of MediaMTX, against the applied loss, including outages';

const OUTAGE_MS = 10_000;
/** Viewers start later and end earlier, because MediaMTX serves them only while their stream has a publisher. */
const MARGIN_S = 3;
const PAYLOAD_TYPES = { audio: 111, video: 96 };
/** Matches RTP and RTCP. STUN and DTLS pass, so that the connections survive an outage. */
const IS_MEDIA = '@th,64,2 2';
/** A constant packet rate makes an outage's share of the packets equal to its share of the time. */
const PUBLISH = { profile: 'camera-720p', video: { codec: 'VP8', adaptive: false, keyFrameEvery: '2s' } };

const CASES = ['up', 'down']
  .flatMap((direction) => ['0', '5', '20', 'outage', 'blackout'].map((loss) => ({ direction, loss, name: `${direction}-${loss}` })))
  .map((each, index) => ({ ...each, port: 22_000 + index }));
type LossCase = (typeof CASES)[number];

const serverConfig = (port: number): object => ({
  rtsp: false,
  rtmp: false,
  hls: false,
  srt: false,
  paths: { all_others: {} },
  webrtcAddress: `127.0.0.1:${port}`,
  webrtcLocalUDPAddress: `127.0.0.1:${port}`,
  webrtcIPsFromInterfaces: false,
  webrtcAdditionalHosts: ['127.0.0.1'],
  webrtcICEServers2: [],
});

const selectorOf = ({ direction, name }: LossCase, media: string): string =>
  `${direction === 'up' ? 'webrtc_sent_loss' : 'webrtc_lost'}{group:${name},media:${media}}`;

function scenarioOf(seconds: number): object {
  const group = (startS: number, behavior: object) => ({
    type: 'webrtc',
    load: {
      endpoints: 1,
      shape: [...(startS > 0 ? [{ step: 0, for: `${startS}s` }] : []), { step: '100%', for: `${seconds - 2 * startS}s` }],
    },
    behavior,
  });
  const groups = CASES.flatMap(({ direction, name, port }) => {
    const publisher = group(0, { whip: { url: `http://127.0.0.1:${port}/cam/whip` }, publish: PUBLISH });
    if (direction === 'up') return [[name, publisher]];
    return [
      [`${name}-source`, publisher],
      [name, group(MARGIN_S, { whep: { url: `http://127.0.0.1:${port}/cam/whep` } })],
    ];
  });
  // The thresholds only put the values into the summary.
  const thresholds = CASES.flatMap((each) =>
    Object.keys(PAYLOAD_TYPES).map((media) => [selectorOf(each, media), each.direction === 'up' ? 'avg<1%' : 'rate<1%']),
  );
  return { name: 'webrtc-loss', groups: Object.fromEntries(groups), thresholds: Object.fromEntries(thresholds) };
}

/** Counts each case's packets before and after the drops. Outages drop the packets of the cases in the chain `outages`. */
function firewall(): string {
  const counters = (stage: string): string[] =>
    CASES.flatMap((each) =>
      Object.entries(PAYLOAD_TYPES).map(
        ([media, type]) => `${matchOf(each)} @th,73,7 ${type} counter comment "${stage} ${each.name} ${media}"`,
      ),
    );
  const drops = CASES.filter(({ loss }) => Number(loss) > 0).map((each) => `${matchOf(each)} numgen random mod 100 < ${each.loss} drop`);
  const rules = [...counters('sent'), ...drops, 'jump outages', ...counters('passed')];
  return `table ip loss {\nchain outages {\n}\nchain in {\ntype filter hook input priority 0\n${rules.join('\n')}\n}\n}\n`;
}

const matchOf = ({ direction, port }: LossCase): string => `udp ${direction === 'up' ? 'dport' : 'sport'} ${port} ${IS_MEDIA}`;

function setOutages(host: LabHost, kind: string | null): void {
  const rules = CASES.filter(({ loss }) => loss === kind).map((each) => `add rule ip loss outages ${matchOf(each)} drop\n`);
  host.run(['nft', '-f', '-'], `flush chain ip loss outages\n${rules.join('')}`);
}

/** Prints every case, and returns the largest difference in percentage points. */
function compare({ thresholds }: Summary, counters: string): number {
  const count = (label: string): number => Number(new RegExp(`packets (\\d+) bytes \\d+ comment "${label}"`).exec(counters)?.[1]);
  const differences = CASES.flatMap((each) =>
    Object.keys(PAYLOAD_TYPES).map((media) => {
      const applied = 100 * (1 - count(`passed ${each.name} ${media}`) / count(`sent ${each.name} ${media}`));
      const reported = 100 * (thresholds.find(({ selector }) => selector === selectorOf(each, media))?.observed ?? Number.NaN);
      out(`  ${each.name.padEnd(14)}${media}: applied ${applied.toFixed(1)} %, reported ${reported.toFixed(1)} %`);
      return Math.abs(reported - applied);
    }),
  );
  return Math.max(...differences);
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  if (spawnSync('mediamtx', ['--version']).status !== 0) throw new Error('this benchmark needs mediamtx on the PATH (conda-forge has it)');
  const seconds = quick ? 40 : 90;
  const network = await openNetwork();
  const { hub } = network;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-webrtc-loss-'));
  const children: ChildProcess[] = [];
  const start = (...command: string[]) => {
    const child = spawn(hub.inside[0], [...hub.inside.slice(1), ...command], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
    children.push(child);
    return child;
  };
  try {
    // Without segmentation offload, the firewall sees every packet on its own.
    hub.run(['ip', 'link', 'set', 'lo', 'gso_max_segs', '1']);
    hub.run(['nft', '-f', '-'], firewall());
    for (const { port } of CASES) {
      writeFileSync(join(folder, `${port}.yml`), JSON.stringify(serverConfig(port)));
      await once(start('mediamtx', `${port}.yml`).stdout, 'data');
    }
    writeFileSync(join(folder, 'loss.yaml'), JSON.stringify(scenarioOf(seconds)));
    const run = start(
      process.execPath,
      `${root}node/quilt-swarm.mjs`,
      'run',
      'loss.yaml',
      '--nodes',
      '1',
      '--workers',
      '1',
      '--json',
      '--quiet',
    );
    const report = text(run.stdout);
    const counters = (): string => hub.run(['nft', 'list', 'chain', 'ip', 'loss', 'in']);
    while (run.exitCode === null && !/packets [1-9]/.test(counters())) await sleep(250);
    if (run.exitCode !== null) throw new Error(`the run sent no media: ${await report}`);
    for (const [waitMs, kind] of [
      [seconds * 200, 'outage'],
      [OUTAGE_MS, null],
      [seconds * 400 - OUTAGE_MS, 'blackout'],
    ] as const) {
      await sleep(waitMs);
      setOutages(hub, kind);
    }
    const summary: Summary = JSON.parse(await report);
    return { figure: compare(summary, counters()), unit: 'percentage points', baseline: null, reach: 2, better: 'lower' };
  } finally {
    for (const child of children) child.kill();
    network.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

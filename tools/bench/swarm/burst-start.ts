// burst-start: measures whether a healthy run passes when all its users start simultaneously. 2,500 HTTP users with a
// think time of 500 ms load a local nginx for 15 s, with the default numbers of nodes and workers. The result is the
// percentage of runs that pass without root. The worst start lateness and event loop stall are printed, because 250 ms of either
// taints a window.

import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { installCurrent } from '../shared/installation.ts';
import { runUnprivileged } from '../shared/unprivileged-run.ts';
import { startLiveStream } from '../web/hls-density/stream.ts';

export const about = 'runs that pass when 2,500 HTTP users start at once against nginx';

const scenario = (port: number, seconds: number): string => `name: burst-start
targets: { web: 'http://127.0.0.1:${port}' }
groups:
  users:
    type: http
    load: { endpoints: 2500, shape: [{ step: 100%, for: ${seconds}s }] }
    behavior:
      baseUrl: \${targets.web}
      think: 500ms
      requests: [{ url: /live.m3u8 }]
thresholds:
  http_req_failed: rate<0.01
`;

function describeDelays({ nodes }: Summary): string {
  const worst = (key: 'latenessMsP99Max' | 'loopDelayMsMax'): string => Math.max(...nodes.map((node) => node[key] ?? 0)).toFixed(0);
  return `lateness p99 ${worst('latenessMsP99Max')} ms, longest stall ${worst('loopDelayMsMax')} ms`;
}

export async function bench({ quick, rounds: runs = quick ? 3 : 10 }: BenchOptions): Promise<BenchResult> {
  // The nginx of the HLS benchmark; its playlist serves as a small static file.
  const nginx = await startLiveStream(8);
  try {
    return await withSwarmHarness(async (harness) => {
      const build = installCurrent(harness);
      const args = ['run', harness.writeScenario(scenario(nginx.httpPort, quick ? 3 : 15))];
      let passed = 0;
      for (let run = 1; run <= runs; run++) {
        if (await runUnprivileged(harness, build, { label: `run ${run}`, args, inspect: describeDelays })) passed++;
      }
      publish('Runs that pass when 2,500 HTTP users start at once, without root', `${passed} of ${runs}`);
      return { figure: (100 * passed) / runs, unit: '%', baseline: null, reach: 100, better: 'higher' };
    });
  } finally {
    await nginx.close();
  }
}

// Tests the `browser` endpoint type with a real Chromium on pages defined in this file: compliance, steps and scripts,
// the restriction to the run's targets, and a run of the built program. Peer connections are tested in
// test/long/webrtc/webrtc-chromium.test.ts.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { processOf, trySignal } from '../../../node/faults/scout/processes.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { endpointCompliance } from '../../compliance/endpoint.ts';
import { createEndpointHarness } from '../../compliance/endpoint-harness.ts';
import { type MisbehavingServer, startMisbehavingServer } from '../../compliance/misbehaving-server.ts';
import { linux, needs } from '../../support/prerequisites.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const type = endpointType as EndpointType<unknown>;
const need = needs('chromium');

endpointCompliance(type, {
  behavior: (port) => ({ url: `http://127.0.0.1:${port}/` }),
  expectedMetric: 'browser_step_duration',
  needs: ['chromium'],
});

const pagesOf = (otherServer: string): Record<string, string> => ({
  '/form': `<h1>Room</h1><input id="who"><button onclick="fetch('/said/' + who.value).then(() => document.body.append('Welcome'))">Join</button>
    <script>onpagehide = () => navigator.sendBeacon('/said/bye')</script>`,
  '/faulty': `<img src="/missing?token=secret"><script>quiltReport({ what: 'phase', name: 'other', ms: -1 }); throw new Error('out of order')</script>`,
  '/curious': `<iframe src="http://${otherServer}/"></iframe><script type="module">
    const socket = new Promise((resolve) => { new WebSocket('ws://${otherServer}/').onclose = resolve; });
    const source = new Blob(['fetch("http://${otherServer}/").catch(() => {}).then(() => postMessage(0))']);
    const worker = new Promise((resolve) => { new Worker(URL.createObjectURL(source)).onmessage = resolve; });
    await Promise.allSettled([fetch('/away'), socket, worker]);
    document.body.append('Done');</script>`,
});

describe.skipIf(need.isMissing)(need.title('a page'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let kit: SwarmHarness;
  let otherServer: MisbehavingServer;
  let origin: string;
  let beacons: string[];
  const server = createServer(({ url = '' }, response) => {
    const page = pagesOf(`127.0.0.1:${otherServer.port}`)[url];
    if (url.startsWith('/said/')) beacons.push(url.slice('/said/'.length));
    if (url === '/away') response.writeHead(302, { location: `http://127.0.0.1:${otherServer.port}/` }).end();
    else response.writeHead(url.startsWith('/missing') ? 404 : 200, { 'content-type': 'text/html' }).end(page);
  });
  beforeAll(async () => {
    [kit, otherServer] = await Promise.all([
      createSwarmHarness(),
      startMisbehavingServer(),
      once(server.listen(0, '127.0.0.1'), 'listening'),
    ]);
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }, SWARM_TIMEOUT_MS);
  beforeEach(() => {
    beacons = [];
  });
  afterAll(() => Promise.all([kit.close(), otherServer.close(), server.close()]));

  /** Runs one session until it has joined or has ended. */
  async function visit(path: string, overrides: object = {}) {
    const harness = await createEndpointHarness(type, type.options.parse({ url: origin + path, ...overrides }), [origin]);
    onTestFinished(harness.close);
    const running = harness.run(6_000);
    let isEnded = false;
    const ended = running.ended.then(() => {
      isEnded = true;
    });
    await until('it has joined or ended', () => isEnded || harness.joined() > 0, SWARM_TIMEOUT_MS);
    running.abort('leave');
    await ended;
    expect(harness.violations).toEqual([]);
    return harness;
  }

  it('is filled in and clicked, reports Web Vitals, and can send a beacon when it closes', async () => {
    const steps = [
      { fill: '#who', with: '${endpoint.id}' },
      { pause: '200ms' },
      { click: 'button' },
      { wait: 'text=Welcome' },
      { pause: '500ms' },
    ];
    const { failures, broken, recorded } = await visit('/form', { steps });
    expect([...failures, ...broken]).toEqual([]);
    expect(beacons).toEqual(['sample-0', 'bye']);
    for (const vital of ['ttfb', 'fcp', 'lcp', 'inp', 'cls']) expect([...recorded.keys()]).toContain(`browser_web_vital_${vital}`);
  });

  it("has its errors counted as the target's", async () => {
    const { failures } = await visit('/faulty');
    expect(failures.sort()).toEqual(['page-error: out of order', `status-404: ${origin}/missing`]);
  });

  it('reaches no other host by frame, redirect, WebSocket or worker', async () => {
    const { failures, broken, recorded } = await visit('/curious', { steps: [{ wait: 'text=Done' }] });
    expect([...failures, ...broken]).toEqual([]);
    expect([...recorded.keys()]).toContain('browser_refused');
    expect(otherServer.accepted()).toBe(0);
  });

  it.each([
    ['/missing', {}, 'failures', /^status-404/],
    ['/form', { steps: [{ wait: '#never' }], timeout: '3s' }, 'failures', /^step-failed:wait-1/],
    ['/away', {}, 'broken', /^target-refused: 127.0.0.1:\d+ is not among/],
    ['/form', { steps: [{ click: 'a[[' }] }, 'broken', /^invalid-selector/],
    ['/form', { steps: [{ click: '${data.none}' }] }, 'broken', /^cannot-render/],
    ['/form', { chromium: 'no such program' }, 'broken', /^browser-not-started: Chromium is not installed/],
    ['/form', { chromium: 'false' }, 'broken', /^browser-not-started: .*exit code 1/],
  ] as const)('%s with %j ends the session with one cause', async (path, overrides, side, cause) => {
    const harness = await visit(path, overrides);
    expect(harness).toMatchObject({ failures: [], broken: [], [side]: [expect.stringMatching(cause)] });
    expect(harness.joined()).toBe(0);
  });

  const pidsMatching = (pattern: RegExp): number[] =>
    kit
      .processes()
      .filter((line) => pattern.test(line))
      .map((line) => Number.parseInt(line, 10));

  it.skipIf(linux.isMissing)(
    linux.title('whose Chromium dies in a step counts as a generator error, and the next session gets a new Chromium'),
    async () => {
      const behavior = { url: `${origin}/form`, steps: [{ click: 'button' }, { wait: '#never' }], flags: [`--of-kit=${kit.folder}`] };
      const harness = await createEndpointHarness(type, type.options.parse(behavior), [origin]);
      onTestFinished(harness.close);
      for (const count of [1, 2]) {
        const { ended } = harness.run(1_000);
        await until('it has clicked', () => beacons.length === count, SWARM_TIMEOUT_MS);
        process.kill(pidsMatching(/^\d+ \S*chrom.*--of-kit/)[0]!, 'SIGKILL');
        await ended;
      }
      expect(harness).toMatchObject({ failures: [], broken: Array(2).fill(expect.stringMatching(/^browser-crashed/)) });
    },
  );

  function startRun(behavior: object, duration: string) {
    const group = {
      type: 'browser',
      load: { endpoints: 1, shape: [{ step: '100%', for: duration }] },
      behavior: { url: `${origin}/form`, ...behavior },
    };
    writeFileSync(join(kit.folder, 'page.yaml'), JSON.stringify({ name: 'page', groups: { real: group } }));
    return kit.start('run', 'page.yaml', '--nodes', '1');
  }

  it('is driven by a script and sees the camera file, in a run of the built program', async () => {
    writeFileSync(join(kit.folder, 'camera.y4m'), `YUV4MPEG2 W64 H48 F10:1 Ip A1:1 C420jpeg\nFRAME\n${'x'.repeat(64 * 72)}`);
    const script = `export default ({ page, values }) => page.evaluate(async (group) => {
      const [track] = (await navigator.mediaDevices.getUserMedia({ video: true })).getTracks();
      new RTCPeerConnection().close();
      await fetch('/said/' + group + track.getSettings().height);
    }, values['group.name']);`;
    writeFileSync(join(kit.folder, 'join.mjs'), script);
    const command = startRun({ script: './join.mjs', camera: './camera.y4m' }, '10s');
    expectPassed(await command.ended, readSummaryText(kit.runFolder()), command.err() + command.out());
    const summary: Summary = JSON.parse(readFileSync(join(kit.runFolder(), 'summary.json'), 'utf8'));
    expect(summary.errors.causes).toEqual([]);
    expect(summary.requests?.rows.map(({ name }) => name).sort()).toEqual(['open', 'script']);
    expect(beacons).toContain('real48');
  });

  it.skipIf(linux.isMissing)(linux.title('is gone after kill -9 of its worker, even when Chromium hangs'), async () => {
    startRun({ steps: [{ click: 'button' }] }, '60s');
    await until('the page has loaded', () => beacons.length > 0, SWARM_TIMEOUT_MS);
    const chromiums = pidsMatching(/^\d+ \S*chrom/);
    expect(chromiums.length).toBeGreaterThan(0);
    // Chromium's short-lived processes may have exited since they were listed.
    for (const id of chromiums) trySignal(processOf(id), 'SIGSTOP');
    for (const id of pidsMatching(/worker/)) if (!chromiums.includes(id)) trySignal(processOf(id), 'SIGKILL');
    await expect.poll(() => pidsMatching(/chrom/).filter((id) => chromiums.includes(id))).toEqual([]);
  });
});

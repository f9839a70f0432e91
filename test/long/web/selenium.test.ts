// Tests Selenium scripts as `browser` endpoints, with the real ChromeDriver and the JavaScript and Python bindings.

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { processOf, trySignal } from '../../../node/faults/scout/processes.ts';
import { openEndpointHarness } from '../../../node/library/compliance/endpoint-harness.ts';
import { endpointCompliance } from '../../compliance/endpoint.ts';
import { startMisbehavingServer } from '../../compliance/misbehaving-server.ts';
import { startMediamtx } from '../../support/peers/mediamtx.ts';
import { needs, needsAll, needsInstalled } from '../../support/prerequisites.ts';
import { createSwarmHarness, HARNESS_VARIABLE, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { seleniumCommand, VISIT } from '../../support/web/selenium-scripts.ts';

const type = endpointType as EndpointType<unknown>;
const need = needs('chromium', 'chromedriver');
/** The Python on the PATH need not be Debian's, which finds the bindings here by itself. */
const PYTHONPATH = '/usr/lib/python3/dist-packages';
const media = needsAll(needs('mediamtx', 'python3'), needsInstalled('python3-selenium', existsSync(`${PYTHONPATH}/selenium`)));

endpointCompliance(type, {
  behavior: (port) => ({ url: `http://127.0.0.1:${port}/`, command: seleniumCommand(VISIT) }),
  expectedMetric: 'browser_step_duration',
  needs: ['chromium', 'chromedriver'],
  joinMs: 60_000,
});

const PAGES: Record<string, string> = {
  '/': `<title>Room</title><input id="who"><input id="file" type="file"><a href="/inner" target="_blank">Help</a>
    <button onclick="document.title = prompt('PIN?')">Join</button><iframe sandbox="allow-scripts" src="/inner"></iframe>
    <script>onpagehide = () => navigator.sendBeacon('/said/bye')</script>`,
  '/inner': '<p>Inside</p><script>document.title = typeof quiltFlush</script>',
};

describe.skipIf(need.isMissing)(need.title('a Selenium script'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let kit: SwarmHarness;
  let origin: string;
  let beacons: string[];
  const server = createServer(({ url = '' }, response) => {
    if (url.startsWith('/said/')) beacons.push(url.slice('/said/'.length));
    if (url !== '/hang') response.writeHead(url === '/missing' ? 404 : 200, { 'content-type': 'text/html' }).end(PAGES[url] ?? 'Nothing');
  });
  beforeAll(async () => {
    [kit] = await Promise.all([createSwarmHarness(), once(server.listen(0, '127.0.0.1'), 'listening')]);
    // With this variable, the harness also lists the programs that this process starts.
    vi.stubEnv(HARNESS_VARIABLE, kit.folder);
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }, SWARM_TIMEOUT_MS);
  beforeEach(() => {
    beacons = [];
  });
  afterAll(() => Promise.all([kit.close(), server.close()]));

  const processesMatching = (pattern: RegExp): string[] => kit.processes().filter((line) => pattern.test(line));
  const pidsMatching = (pattern: RegExp): number[] => processesMatching(pattern).map((line) => Number.parseInt(line, 10));
  const allProcessesEnded = () => until('no process is left', () => kit.processes().length === 0, SWARM_TIMEOUT_MS);

  async function prepare(body: string, overrides: { url?: string; [key: string]: unknown } = {}) {
    const behavior = { url: `${origin}/`, command: seleniumCommand(body), ...overrides };
    const harness = await openEndpointHarness(type, type.options.parse(behavior), [behavior.url], { scenarioFolder: kit.folder });
    onTestFinished(harness.close);
    return harness;
  }

  async function runToEnd(body: string, overrides = {}) {
    const harness = await prepare(body, overrides);
    await harness.run(6_000).ended;
    await allProcessesEnded();
    expect(harness.violations).toEqual([]);
    return harness;
  }

  it('uses windows, frames, alerts, uploads and a second browser, with our camera and allowlist whatever it asks for', async () => {
    const other = await startMisbehavingServer();
    onTestFinished(other.close);
    writeFileSync(join(kit.folder, 'slides.txt'), 'agenda');
    const { failures, broken, recorded, joined } = await runToEnd(
      `const options = new Options().setChromeBinaryPath('/no/chrome').setProxy({ proxyType: 'direct' });
      options.addArguments('--no-proxy-server', '--incognito', '--use-fake-ui-for-media-stream=deny', 'user-agent=Mine', '--window-size=900,700');
      const driver = await start(options);
      await driver.get(url);
      assert.deepEqual([process.env.WHO, process.env.QUILT_ENDPOINT_ID], ['user-0', 'sample-0']);
      assert.equal(await driver.executeScript('return navigator.userAgent + innerWidth'), 'Mine900');
      await driver.manage().window().maximize();
      await driver.manage().window().setRect({ width: 700, height: 500 });
      await driver.wait(() => driver.executeScript('return innerWidth === 700'));
      assert.match(await driver.executeScript('return (await navigator.mediaDevices.getUserMedia({ video: true })).getTracks()[0].label'), /fake/);
      await assert.rejects(driver.executeScript('await fetch("http://127.0.0.1:${other.port}/", { mode: "no-cors" })'));
      await driver.findElement(By.css('button')).click();
      const prompt = await driver.wait(until.alertIsPresent());
      await prompt.sendKeys('1234');
      await prompt.accept();
      await driver.wait(until.titleIs('1234'));
      driver.setFileDetector(new FileDetector());
      await driver.findElement(By.id('file')).sendKeys(path.resolve('slides.txt'));
      assert.equal(await driver.executeScript('return file.files[0].text()'), 'agenda');
      assert.match(await driver.takeScreenshot(), /^iVBOR/);
      assert.ok((await driver.sendAndGetDevToolsCommand('Browser.getVersion', {})).product);
      await driver.switchTo().frame(0);
      assert.equal(await driver.findElement(By.css('p')).getText(), 'Inside');
      assert.equal(await driver.executeScript('return document.title'), 'function');
      await driver.switchTo().defaultContent();
      const first = await driver.getWindowHandle();
      await driver.findElement(By.linkText('Help')).click();
      await driver.switchTo().window(await driver.wait(async () => (await driver.getAllWindowHandles()).find((each) => each !== first)));
      await driver.wait(until.titleIs('function'), 20000);
      await driver.switchTo().newWindow('tab');
      await driver.get(url + 'inner');
      assert.equal(await driver.getTitle(), 'function');
      await driver.manage().addCookie({ name: 'user', value: 'ann' });
      await driver.close();
      const second = await start();
      await second.get(url + 'inner');
      assert.deepEqual(await second.manage().getCookies(), []);
      await second.close();
      await second.quit();`,
      { environment: { WHO: 'user-${endpoint.index}' } },
    );
    expect([...failures, ...broken]).toEqual([]);
    expect(joined()).toBe(1);
    expect(recorded.get('browser_step_failed:script')).toEqual([0]);
    expect(recorded.get('browser_step_failed:open')).toEqual([0, 0, 0]);
    expect(recorded.get('browser_refused')).toEqual([1]);
    expect(other.accepted()).toBe(0);
    expect(beacons).toEqual(['bye']);
  });

  it.each([
    [
      'fails an assertion',
      "const d = start(); await d.get(url); await d.quit(); assert.fail('alone')",
      {},
      'failures',
      /^step-failed:script.*alone/,
    ],
    [
      'only logs that an element is missing',
      "const d = start(); await d.get(url); await d.wait(until.elementLocated(By.css('#absent')), 1).catch(console.error); await d.quit()",
      {},
      'failures',
      /^step-failed:script.*#absent/,
    ],
    ['ignores a missing page', "await start().get(url + 'missing')", {}, 'failures', /^status-404/],
    [
      'waits for a page in vain',
      "await start(new Options().set('timeouts', { pageLoad: 300 })).get(url + 'hang')",
      {},
      'failures',
      /^step-failed:open/,
    ],
    ['leaves the targets', "await start().get(url.replace('127.0.0.1', 'localhost'))", {}, 'broken', /^target-refused/],
    ['crashes', "await start().get(url); process.kill(process.pid, 'SIGKILL')", {}, 'broken', /^script-error/],
    ['never uses the address', '', { command: ['true'] }, 'broken', /^webdriver-unused/],
    ['hangs at its start', '', { command: ['sleep', '600'], timeout: '100ms' }, 'broken', /^webdriver-unused/],
    ['lacks a value', '', { environment: { PIN: '${data.pin}' } }, 'broken', /^cannot-render/],
    ['gets no browser', VISIT, { chromium: 'false' }, 'broken', /^browser-not-started/],
  ] as const)('that %s ends with one cause, and leaves no process', async (_, body, overrides, side, cause) => {
    const { failures, broken, joined } = await runToEnd(body, overrides);
    // ChromeDriver can repeat a navigation that has failed.
    expect({ failures, broken: [...new Set(broken)] }).toEqual({ failures: [], broken: [], [side]: [expect.stringMatching(cause)] });
    expect(joined()).toBe(0);
  });

  it('that opens no page during a stay shorter than the timeout is a generator error', async () => {
    const harness = await prepare('', { command: ['sh', '-c', 'sleep 3.1; exec sleep 600'] });
    const running = harness.run(1_000);
    await until('it has had time to start', () => processesMatching(/^\d+ sleep 600/).length > 0, SWARM_TIMEOUT_MS);
    running.abort('leave');
    await running.ended;
    expect(harness.broken).toEqual([expect.stringMatching(/^webdriver-unused/)]);
  });

  it('that opens no page is a generator error however short its planned stay is', async () => {
    const behavior = { url: origin, command: ['sleep', '600'] };
    const real = { type: 'browser', load: { endpoints: 1, shape: [{ step: '100%', for: '2500ms' }] }, behavior };
    const worker = await startWorkerHarness({ scenario: JSON.stringify({ name: 'short', groups: { real } }), targets: [origin] });
    onTestFinished(worker.close);
    await worker.runAll();
    expect(worker.errors()).toMatchObject([{ side: 'generator', cause: 'webdriver-unused' }]);
  });

  it('that spends its stay waiting for an element is an error of the target', async () => {
    const harness = await prepare(`const driver = start();
      const startMs = Date.now();
      await driver.get(url);
      const look = () => driver.findElements(By.css('#absent'));
      await look();
      await driver.sleep(Math.max(5100, Date.now() - startMs + 3000));
      await look();
      await fetch(url + 'said/waiting');
      await driver.wait(until.elementLocated(By.css('#absent')));`);
    const running = harness.run(1_000);
    await until('it has waited', () => beacons.includes('waiting'), SWARM_TIMEOUT_MS);
    running.abort('leave');
    await running.ended;
    expect(harness).toMatchObject({ failures: [expect.stringMatching(/^step-failed:script.*#absent/)], broken: [] });
    expect(harness.joined()).toBe(0);
  });

  it('is stopped although its wrapper has moved it to another process group', async () => {
    const harness = await prepare('', { command: ['sh', '-c', 'timeout 90 sleep 600 >/dev/null 2>&1; echo done'] });
    const running = harness.run(1_000);
    await until('it has started', () => processesMatching(/^\d+ sleep 600/).length > 0, SWARM_TIMEOUT_MS);
    running.abort('now');
    await until('no process is left', () => kit.processes().length === 0, 30_000);
  });

  it('is not started with a ChromeDriver that is missing or has another version', async () => {
    const chromedriver = join(kit.folder, 'old-driver');
    await expect(prepare('', { chromedriver })).rejects.toThrow(/old-driver was not found.*apt-get install chromium-driver/);
    writeFileSync(chromedriver, '#!/bin/sh\necho ChromeDriver 99.0.4844.51', { mode: 0o700 });
    await expect(prepare('', { chromedriver })).rejects.toThrow(/ChromeDriver 99.0.4844.51 does not match Chromium \d+/);
  });

  it('has the only way to its browser, and ends with a generator error if ChromeDriver dies', async () => {
    const harness = await prepare("await start(new Options().addArguments('--remote-debugging-port=0')).get(url); await stay();");
    const { ended } = harness.run(1_000);
    await until('it has joined', () => harness.joined() === 1, SWARM_TIMEOUT_MS);
    expect(processesMatching(/^\d+ \S*chrom.*--remote-debugging-port/)).toEqual([]);
    const [, pid, port, basePath] = /^(\d+) .*--port=(\d+) --url-base=(\S+)/.exec(processesMatching(/^\d+ chromedriver/).join()) ?? [];
    const answers = ['127.0.0.1', '[::1]'].map((host) =>
      fetch(`http://${host}:${port}${basePath}/status`, { signal: AbortSignal.timeout(1000) }),
    );
    expect(await Promise.allSettled(answers)).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
    process.kill(Number(pid), 'SIGKILL');
    await ended;
    await allProcessesEnded();
    expect(harness).toMatchObject({ failures: [], broken: [expect.stringMatching(/^browser-crashed/)] });
  });

  it.skipIf(media.isMissing)(media.title('in Python watches what one in JavaScript publishes to MediaMTX'), async () => {
    const mediamtx = await startMediamtx(kit.folder);
    const publisher = await prepare(
      `const driver = start();
      await driver.get(url);
      await driver.wait(until.elementIsVisible(driver.findElement(By.id('publish-button')))).click();
      await stay();`,
      { url: `${mediamtx.url}/stage/publish?video-codec=vp8/90000&video-width=160&video-height=120&video-framerate=10` },
    );
    publisher.run(1_000);
    await mediamtx.whenPublished('stage');
    // Without its sleep, the example quits before the first periodic statistics.
    const example = readFileSync(new URL('../../../scenarios/scripts/selenium_viewer.py', import.meta.url), 'utf8');
    const viewer = await prepare('', {
      url: `${mediamtx.url}/stage/`,
      environment: { PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' },
      command: ['python3', '-c', example.replace(/sleep\(.*/, 'sleep(0.2)')],
    });
    await viewer.run(1_000).ended;
    expect([publisher, viewer].flatMap(({ failures, broken }) => [...failures, ...broken])).toEqual([]);
    expect(viewer.recorded.get('webrtc_packets_received:video')?.some((count) => count > 0)).toBe(true);
  });

  function writeScenario(body: string): void {
    writeFileSync(join(kit.folder, 'join.cjs'), seleniumCommand(body).at(-1) ?? '');
    const behavior = { url: `${origin}/`, command: ['timeout', '600', 'node', 'join.cjs'] };
    const real = { type: 'browser', load: { endpoints: 1, shape: [{ step: '100%', for: '2m' }] }, behavior };
    writeFileSync(join(kit.folder, 'page.yaml'), JSON.stringify({ name: 'page', groups: { real } }));
  }

  it('shows its commands in run --once, without its secret or what it types', async () => {
    writeScenario(`console.log('using', process.env.SELENIUM_REMOTE_URL);
      await fetch(url + 'said' + new URL(process.env.SELENIUM_REMOTE_URL).pathname);
      const driver = start();
      await driver.get(url);
      await driver.findElement(By.id('who')).sendKeys('open-sesame');`);
    const command = kit.start('run', 'page.yaml', '--once');
    expect(await command.ended, command.out()).toBe(0);
    expect(command.out()).toMatch(/using http.*POST \/session\/\w+\/url.*\/value/s);
    expect(command.out() + command.err()).not.toMatch(new RegExp(`open-sesame|${beacons[0]}`));
  });

  it('is gone with its hung browser after kill -9 of its worker, and its log has no secret', async () => {
    writeScenario(`console.log('using', process.env.SELENIUM_REMOTE_URL);
      await start().get(url + 'said' + new URL(process.env.SELENIUM_REMOTE_URL).pathname); await stay();`);
    kit.start('run', 'page.yaml', '--nodes', '1');
    await until('the page has loaded', () => beacons.length > 0, SWARM_TIMEOUT_MS);
    const logPath = readdirSync(kit.folder, { recursive: true, encoding: 'utf8' }).find((path) => path.endsWith('selenium-real-0.log'));
    const log = readFileSync(join(kit.folder, logPath ?? ''), 'utf8');
    expect(log).toContain('using http');
    expect(log).not.toContain(beacons[0]);
    const programs = pidsMatching(/^\d+ (\S*chrom|cat|node \S*join)/);
    expect(programs.length).toBeGreaterThan(3);
    for (const id of programs) trySignal(processOf(id), 'SIGSTOP');
    for (const id of pidsMatching(/^\d+ (?!\/bin\/sh).*worker/)) if (!programs.includes(id)) trySignal(processOf(id), 'SIGKILL');
    await until('they have ended', () => !pidsMatching(/./).some((id) => programs.includes(id)), SWARM_TIMEOUT_MS);
  });
});

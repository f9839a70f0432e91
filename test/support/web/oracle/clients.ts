// Runs the same web journey with three clients: Chromium with real pages and forms, curl, and the http endpoint type.

import { execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { startWorkerHarness } from '../../swarm/worker-harness.ts';
import type { RecordingServer } from './server.ts';

/** One user action. `to` is a location on the recording server. */
export interface JourneyAction {
  readonly to: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE' | 'HEAD';
  readonly form?: Readonly<Record<string, string | readonly string[]>>;
  /** Files to upload in addition to `form`, as field name -> file path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly text?: string;
}

export type JourneyClient = (steps: readonly JourneyAction[], recorder: RecordingServer) => Promise<void>;

const fieldsOf = ({ form = {} }: JourneyAction): [string, string][] =>
  Object.entries(form).flatMap(([name, values]) => [values].flat().map((value): [string, string] => [name, value]));

export const chromiumClient =
  (browser: Browser): JourneyClient =>
  async (steps, recorder) => {
    const context = await browser.newContext();
    try {
      const page = await context.newPage();
      for (const step of steps) await stepInPage(page, step, recorder.urlOf(step.to));
    } finally {
      await context.close();
    }
  };

async function stepInPage(page: Page, step: JourneyAction, url: string): Promise<void> {
  const { method = 'GET', files = {}, text } = step;
  const isForm = step.form !== undefined || step.files !== undefined;
  // A 204 does not navigate, which Playwright reports as an error.
  if (method === 'GET' && !isForm) return void (await page.goto(url).catch(() => {}));
  const { origin } = new URL(url);
  if (new URL(page.url()).origin !== origin) await page.goto(`${origin}/blank`);
  if (!isForm) {
    const request = JSON.stringify({
      method,
      credentials: 'include',
      ...(text === undefined ? {} : { body: text, headers: { 'content-type': 'text/plain' } }),
    });
    await page.evaluate(`fetch(${JSON.stringify(url)}, ${request}).then((answer) => answer.text()).catch(() => {})`);
    return;
  }
  const inputs = fieldsOf(step).map(([name, value]) => ({ name, value, type: 'text' }));
  const uploads = Object.keys(files).map((name) => ({ name, type: 'file' }));
  await page.evaluate(`{
    const form = document.createElement('form');
    form.action = ${JSON.stringify(url)};
    form.method = ${JSON.stringify(method)};
    if (${uploads.length} > 0) form.enctype = 'multipart/form-data';
    for (const each of ${JSON.stringify([...inputs, ...uploads])}) form.append(Object.assign(document.createElement('input'), each));
    document.body.replaceChildren(form);
  }`);
  for (const [name, path] of Object.entries(files)) await page.locator(`input[name=${name}]`).setInputFiles(path);
  await Promise.all([page.waitForEvent('load'), page.evaluate('document.forms[0].submit()')]);
}

export const curlClient: JourneyClient = async (steps, recorder) => {
  const args = steps.flatMap((step, index) => {
    const { method = 'GET', files, text } = step;
    const url = recorder.urlOf(step.to);
    const stepArgs = ['-s', '-L', '-b', '', '--compressed', '-o', '/dev/null'];
    if (method === 'HEAD') stepArgs.push('-I');
    if (method === 'DELETE') stepArgs.push('-X', 'DELETE');
    if (method === 'GET' && step.form !== undefined) stepArgs.push('-G');
    if (text !== undefined) stepArgs.push('-H', 'content-type: text/plain', '--data-binary', text);
    if (text !== undefined && method !== 'POST') stepArgs.push('-X', method);
    if (files === undefined) for (const [name, value] of fieldsOf(step)) stepArgs.push('--data-urlencode', `${name}=${value}`);
    else {
      for (const [name, value] of fieldsOf(step)) stepArgs.push('--form-string', `${name}=${value}`);
      for (const [name, path] of Object.entries(files)) stepArgs.push('-F', `${name}=@"${path.replaceAll('"', '\\"')}"`);
    }
    return [...(index === 0 ? [] : ['--next']), ...stepArgs, url];
  });
  await promisify(execFile)('curl', args).catch(() => {});
};

export const quiltClient: JourneyClient = async (steps, recorder) => {
  const requests = steps.map(({ to, method = 'GET', form, files, text }) => ({
    url: recorder.urlOf(to),
    method,
    ...(text === undefined ? {} : { text, headers: { 'content-type': 'text/plain' } }),
    ...(form !== undefined && files === undefined ? (method === 'GET' ? { query: form } : { form }) : {}),
    ...(files === undefined
      ? {}
      : {
          multipart: {
            ...form,
            ...Object.fromEntries(Object.entries(files).map(([name, path]) => [name, { file: `./${basename(path)}` }])),
          },
        }),
  }));
  const behavior = { repeat: 1, cookies: true, onFailure: 'continue', requests };
  const load = { endpoints: 1, shape: [{ step: 1, for: '20s' }] };
  const scenario = JSON.stringify({ name: 'lab', groups: { users: { type: 'http', load, behavior } } });
  const hosts = ['127.0.0.1', 'login.shop.localhost', 'www.shop.localhost', 'other.localhost'];
  const targets = hosts.flatMap((host) => recorder.ports.map((port) => `${host}:${port}`));
  const folder = Object.values(steps.find(({ files }) => files !== undefined)?.files ?? {})[0];
  const harness = await startWorkerHarness({
    scenario,
    targets,
    ...(folder === undefined ? {} : { scenarioFolder: folder.replace(/\/[^/]*$/, '') }),
  });
  await harness.runAll();
  await harness.close();
};

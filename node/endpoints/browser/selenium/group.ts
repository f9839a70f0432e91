// Validates and prepares a `browser` group that runs a Selenium script.

import { setMaxListeners } from 'node:events';
import type { EndpointFactory, GroupContext, ValidationEnvironment } from '../../../api/endpoint.ts';
import type { MachineNeeds } from '../../../api/machine-needs.ts';
import { programNeeds, programProblems } from '../../../api/program-options.ts';
import type { Problem } from '../../../base/errors.ts';
import { CHROMEDRIVER } from '../../../base/programs/known-programs.ts';
import { createWorstPairs } from '../../../protocols/webrtc/worst-pairs.ts';
import { loadPlaywright } from '../chromium.ts';
import type { BrowserOptions } from '../options.ts';
import { registerScriptFiles } from './script-files.ts';
import { type SeleniumComponents, SeleniumEndpoint } from './selenium-endpoint.ts';
import { DRIVER_HINT, driverProgram, probeDriver } from './versions.ts';

const LOGGED_NOTES_MAX = 20;

export function seleniumProblems(options: BrowserOptions, environment: ValidationEnvironment): Problem[] {
  const code = 'QUILT_BROWSER_COMMAND';
  if (options.command === undefined) {
    const hint = 'name the script with `command`, or remove this key';
    const unusedKeys = (['environment', 'chromedriver'] as const).filter((key) => options[key] !== undefined);
    return unusedKeys.map((key) => ({ code, message: `${key} applies only to a Selenium script`, hint, key }));
  }
  const problems = programProblems(options, environment);
  registerScriptFiles(options.command, environment);
  if (options.steps.length > 0 || options.script !== undefined)
    problems.push({ code, message: 'command cannot be combined with steps or script', hint: 'use two groups', key: 'command' });
  if (options.environment?.SELENIUM_REMOTE_URL !== undefined)
    problems.push({
      code,
      message: 'each endpoint gets its own WebDriver address',
      hint: 'remove this variable',
      key: 'environment.SELENIUM_REMOTE_URL',
    });
  const driver = driverProgram(options);
  if (!environment.commandExists(driver))
    problems.push({ code: 'QUILT_BROWSER_MISSING', message: `${driver} was not found on this machine`, hint: DRIVER_HINT });
  return problems;
}

/** Each session sets these (script-process.ts). */
const SESSION_VARIABLES = /^(SELENIUM_REMOTE_URL|QUILT_(URL|(ENDPOINT|GROUP|MEETING|DATA)_\w+))$/;

export function seleniumNeeds(options: BrowserOptions, environment: ValidationEnvironment): Required<MachineNeeds> {
  const { programs, code } = programNeeds(options, registerScriptFiles(options.command ?? [], environment));
  const driver = { ...CHROMEDRIVER, commands: [driverProgram(options)] };
  return {
    programs: [driver, ...programs],
    code: { ...code, isGiven: (name) => SESSION_VARIABLES.test(name) || code.isGiven?.(name) === true },
  };
}

export async function prepareSelenium(group: GroupContext<BrowserOptions>): Promise<EndpointFactory> {
  const { state, detail } = await probeDriver(group.options, group.scenarioFolder);
  // Every node prepares every group, and a node without a browser may be meant for other groups.
  if (state === 'no-driver' || state === 'mismatch') throw new Error(`${detail}: ${DRIVER_HINT}`);
  loadPlaywright();
  const pairs = createWorstPairs(group.group);
  const cleanups = new Set<Promise<unknown>>();
  const logged = new Set<string>();
  const closed = new AbortController();
  setMaxListeners(0, closed.signal);
  const components: SeleniumComponents = {
    group,
    onPair: pairs.add,
    hasOpenedPage: false,
    closed: closed.signal,
    awaitOnClose(cleanup) {
      cleanups.add(cleanup);
      void cleanup.then(() => cleanups.delete(cleanup));
    },
    note(text) {
      if (logged.has(text) || logged.size >= LOGGED_NOTES_MAX) return;
      logged.add(text);
      if (group.trace === undefined) group.log?.(text);
      else group.trace({ kind: 'state', protocol: 'webdriver', text });
    },
  };
  return {
    create: (context) => new SeleniumEndpoint(components, context),
    takeSeries: pairs.takeSeries,
    async close() {
      closed.abort();
      await Promise.all(cleanups);
    },
  };
}

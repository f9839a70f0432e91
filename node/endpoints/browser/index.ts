// Endpoint type `browser`: a real Chromium on the user's page, typically run as a small sample among protocol-level
// participants. This file holds the validation and the state that all sessions of a worker share. The scenario options
// are in options.ts, and one session is in browser-endpoint.ts, or in selenium/ if it runs a Selenium script.

import type { EndpointFactory, EndpointType, GroupContext, OncePlan, ValidationEnvironment } from '../../api/endpoint.ts';
import type { MachineNeeds } from '../../api/machine-needs.ts';
import { programArguments, programWarnings } from '../../api/program-options.ts';
import type { Problem } from '../../base/errors.ts';
import { missingFiles } from '../../protocols/http/transport/connection-settings.ts';
import { createWorstPairs } from '../../protocols/webrtc/worst-pairs.ts';
import { BrowserEndpoint } from './browser-endpoint.ts';
import { chromiumOf, INSTALL_HINT, prepareChromium } from './chromium.ts';
import { browserMetrics } from './metrics.ts';
import { type BrowserOptions, optionsSchema } from './options.ts';
import { prepareSelenium, seleniumNeeds, seleniumProblems } from './selenium/group.ts';
import { isWebUrl, loadSteps, stepNames } from './steps.ts';

function urlsOf({ url, steps }: BrowserOptions): { key: string; url: string }[] {
  return [
    { key: 'url', url },
    ...steps.flatMap(({ goto }, index) => (goto === undefined ? [] : [{ key: `steps[${index}].goto`, url: goto }])),
  ];
}

function check(options: BrowserOptions, environment: ValidationEnvironment): Problem[] {
  const files = (['script', 'camera', 'microphone'] as const).flatMap((key) =>
    options[key] === undefined ? [] : [{ key, path: options[key] }],
  );
  const problems = missingFiles(files, environment);
  for (const { key, url } of urlsOf(options)) {
    if (!url.includes('${') && !isWebUrl(url)) problems.push({ code: 'QUILT_BROWSER_URL', message: `not an http(s) URL: ${url}`, key });
  }
  const chromium = chromiumOf(options);
  if (!chromium.commands.some((name) => environment.commandExists(name))) {
    problems.push({ code: 'QUILT_BROWSER_MISSING', message: `${chromium.name} was not found on this machine`, hint: INSTALL_HINT });
  }
  return [...problems, ...seleniumProblems(options, environment)];
}

function needs(options: BrowserOptions, environment: ValidationEnvironment): MachineNeeds {
  if (options.command !== undefined) {
    const { programs, code } = seleniumNeeds(options, environment);
    return { programs: [chromiumOf(options), ...programs], code };
  }
  const paths = options.script === undefined ? [] : [options.script];
  return {
    programs: [chromiumOf(options)],
    code: { paths, variableHint: (name) => `read values['vars.${name}'] of the script's argument instead` },
  };
}

async function prepare(group: GroupContext<BrowserOptions>): Promise<EndpointFactory> {
  for (const { url } of urlsOf(group.options)) if (!url.includes('${')) group.admitTarget(url);
  if (group.options.command !== undefined) return prepareSelenium(group);
  const steps = await loadSteps(group.options, group.scenarioFolder);
  const chromium = await prepareChromium(group);
  const pairs = createWorstPairs(group.group);
  return {
    create: (context) => new BrowserEndpoint({ group, chromium, steps, onPair: pairs.add }, context),
    takeSeries: pairs.takeSeries,
    close: chromium.close,
  };
}

function once(options: BrowserOptions, stayMs: number): OncePlan<BrowserOptions> {
  if (options.command !== undefined) return { options: { ...options, idleMsMax: stayMs }, endsItself: true };
  const steps = options.steps.map((step) => ({ ...step, pause: step.pause && Math.min(step.pause, stayMs) }));
  return { options: { ...options, steps } };
}

export const endpointType: EndpointType<BrowserOptions> = {
  type: 'browser',
  summary: 'a real Chromium on your page: runs steps, Playwright or Selenium, and measures WebRTC statistics, page errors and Web Vitals',
  options: optionsSchema,
  check,
  needs,
  warnings: programWarnings,
  commandLine: (options) => ({ args: programArguments(options), hint: 'pass it in environment' }),
  targets: (options) => urlsOf(options).map(({ url }) => url),
  metrics: browserMetrics,
  tagValues: (options) => ({ name: stepNames(options) }),
  costMillicores: ({ costMillicores }) => costMillicores,
  once,
  prepare,
};

// Compiles the actions on a page into one list: opening the page, the scenario's steps, and the user's script.

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import type { EndpointContext } from '../../api/endpoint.ts';
import { compileTemplate, missingNames, type Template } from '../../plan/template.ts';
import { urlEscape } from '../../plan/template-filters.ts';
import type { BrowserOptions, BrowserStepOptions } from './options.ts';

/** The argument of a step, and of a user's script. */
export interface BrowserStepContext extends Pick<EndpointContext, 'values' | 'signal' | 'joined'> {
  readonly page: Page;
}

export interface BrowserStep {
  /** Null if the step is not measured. */
  readonly name: string | null;
  readonly perform: (stepContext: BrowserStepContext) => Promise<unknown>;
}

/** A step that cannot be executed as written. It counts as a generator error. */
export class InvalidStepError extends Error {
  override readonly cause: string;

  constructor(cause: string, message: string) {
    super(message);
    this.cause = cause;
  }
}

/** A page failed to load. The cause is reported through its request, like that of any other request. */
export class PageLoadError extends Error {}

export const isWebUrl = (url: string): boolean => /^https?:\/\//i.test(url) && URL.canParse(url);

export function render(template: Template, { values }: Pick<EndpointContext, 'values'>): string {
  const text = template.render(values);
  if (text === undefined) throw new InvalidStepError('cannot-render', `no value for ${missingNames(template, values).join(', ')}`);
  return text;
}

/** Collects the last statistics of a document, which would otherwise be lost on navigation. */
export const flushPage = (page: Page): Promise<unknown> => Promise.allSettled(page.frames().map((frame) => frame.evaluate('quiltFlush()')));

async function open(page: Page, url: string): Promise<void> {
  if (!isWebUrl(url)) throw new InvalidStepError('invalid-request', `not an http(s) URL: ${url}`);
  void flushPage(page);
  const response = await page.goto(url).catch((error: Error) => {
    throw /net::ERR_(?!ABORTED)/.test(error.message) ? new PageLoadError() : error;
  });
  if (response !== null && response.status() >= 400) throw new PageLoadError();
}

function compileStep(stepOptions: BrowserStepOptions, index: number): BrowserStep {
  const { goto, fill, click, wait, pause } = stepOptions;
  const step = (action: string, perform: BrowserStep['perform']): BrowserStep => ({
    name: stepOptions.name ?? `${action}-${index + 1}`,
    perform,
  });
  if (pause !== undefined) return { name: null, perform: ({ page }) => page.waitForTimeout(pause) };
  if (goto !== undefined) {
    const url = compileTemplate(goto, urlEscape);
    return step('goto', (stepContext) => open(stepContext.page, render(url, stepContext)));
  }
  const selector = compileTemplate(fill ?? click ?? wait ?? '');
  const locate = (stepContext: BrowserStepContext) =>
    stepContext.page.locator(render(selector, stepContext)).filter({ visible: true }).first();
  if (click !== undefined) return step('click', (stepContext) => locate(stepContext).click());
  if (wait !== undefined) return step('wait', (stepContext) => locate(stepContext).waitFor());
  const text = compileTemplate(stepOptions.with ?? '');
  return step('fill', (stepContext) => locate(stepContext).fill(render(text, stepContext)));
}

const compileSteps = ({ url, steps }: BrowserOptions): BrowserStep[] => [
  compileStep({ name: 'open', goto: url }, 0),
  ...steps.map(compileStep),
];

export function stepNames(options: BrowserOptions): string[] {
  return [
    ...compileSteps(options).flatMap(({ name }) => name ?? []),
    ...((options.script ?? options.command) === undefined ? [] : ['script']),
  ];
}

export async function loadSteps(options: BrowserOptions, scenarioFolder: string): Promise<BrowserStep[]> {
  if (options.script === undefined) return compileSteps(options);
  const { default: perform } = await import(pathToFileURL(resolve(scenarioFolder, options.script)).href);
  if (typeof perform !== 'function') throw new Error(`${options.script} must have: export default async ({ page }) => { ... }`);
  return [...compileSteps(options), { name: 'script', perform }];
}

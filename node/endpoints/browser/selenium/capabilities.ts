// Decides which of the capabilities that a script requests are honored (W3C WebDriver, "Capabilities"). Only those that
// are listed here are, because many others would replace the browser, its proxy or its camera, or would open a port.

import * as z from 'zod';

const CAPABILITIES = [
  'acceptInsecureCerts',
  'pageLoadStrategy',
  'strictFileInteractability',
  'unhandledPromptBehavior',
  'goog:loggingPrefs',
];
const CHROME_OPTIONS = ['prefs', 'mobileEmulation', 'perfLoggingPrefs'];
const FLAGS = [
  ...['window-size', 'window-position', 'start-maximized', 'force-device-scale-factor', 'hide-scrollbars'],
  ...['lang', 'accept-lang', 'user-agent', 'disable-notifications', 'blink-settings', 'enable-blink-features', 'disable-blink-features'],
  ...['ignore-certificate-errors', 'allow-insecure-localhost', 'allow-running-insecure-content', 'disable-web-security'],
  ...['unsafely-treat-insecure-origin-as-secure', 'auto-select-desktop-capture-source', 'force-fieldtrials', 'no-sandbox'],
];
/** Most scripts ask for these, and the browser already behaves accordingly. */
const REDUNDANT =
  /^(se:|--(headless|incognito|disable-gpu|disable-dev-shm-usage|mute-audio|autoplay-policy|use-fake-\w+-for-media-stream)$)/;

const capabilitiesSchema = z.looseObject({
  timeouts: z.looseObject({}).nullish(),
  'goog:chromeOptions': z.looseObject({ args: z.array(z.string()).optional() }).optional(),
});
const requestSchema = z.object({
  capabilities: z.object({ alwaysMatch: capabilitiesSchema.optional(), firstMatch: z.array(capabilitiesSchema).optional() }),
});

export interface HonoredCapabilities {
  readonly capabilities: object;
  readonly chromeOptions: object;
  readonly flags: readonly string[];
  /** The names of everything else. Values are left out, because they can hold the credentials of a grid or a proxy. */
  readonly ignored: readonly string[];
}

const isEmpty = (value: unknown): boolean => !value || (Array.isArray(value) && value.length === 0);

/** `request` is the body of the command New Session. Returns null if it is malformed. */
export function honorCapabilities(request: unknown, pageLoadMs: number): HonoredCapabilities | null {
  const { data } = requestSchema.safeParse(request);
  if (data === undefined) return null;
  const merged: z.output<typeof capabilitiesSchema> = { ...data.capabilities.firstMatch?.[0], ...data.capabilities.alwaysMatch };
  const { browserName = 'chrome', timeouts, 'goog:chromeOptions': { args = [], ...chromeOptions } = {}, ...others } = merged;
  const ignored = browserName === 'chrome' ? [] : ['browserName'];
  const pick = (values: object, names: readonly string[]): object => {
    const entries = Object.entries(values);
    for (const [name, value] of entries) if (!names.includes(name) && !isEmpty(value)) ignored.push(name);
    return Object.fromEntries(entries.filter(([name]) => names.includes(name)));
  };
  const flags: string[] = [];
  for (const argument of args) {
    // ChromeDriver also accepts flags without their dashes.
    const flag = argument.replace(/^-+/, '');
    const [name = ''] = flag.split('=', 1);
    if (FLAGS.includes(name)) flags.push(`--${flag}`);
    else ignored.push(`--${name}`);
  }
  return {
    capabilities: { ...pick(others, CAPABILITIES), timeouts: { pageLoad: Math.ceil(pageLoadMs), ...timeouts } },
    chromeOptions: pick(chromeOptions, CHROME_OPTIONS),
    flags,
    ignored: ignored.filter((name) => !REDUNDANT.test(name)),
  };
}

// Validates the values of the new-scenario form, derives the file name and builds the request. Only the numbers are
// validated here; the server validates the URL or curl command.

import { slugify } from '../../../../base/slug.ts';
import type { NewScenarioRequest, TotalLoadRequest } from '../../../protocol.ts';
import { MINUTE_MS, parseUserCount } from './load-form.ts';

export interface NewScenarioForm {
  /** A URL or a complete curl command. */
  readonly address: string;
  readonly people: string;
  readonly minutes: string;
  /** Null to derive the name from the URL. */
  readonly file: string | null;
}

export type NewScenarioField = keyof NewScenarioForm;
/** Error messages by field. */
export type FieldErrors = Readonly<Partial<Record<NewScenarioField, string>>>;

export const emptyForm: NewScenarioForm = { address: '', people: '10', minutes: '1', file: null };

const WEEK_MINUTES = 7 * 24 * 60;
const STEM_LENGTH_MAX = 60;
const ADDRESS = /\b(?:https?|wss?|sips?|h323|wh[ie]ps?):(?:\/\/)?(?:[^\s/?#'"@]*@)?([^\s/?#'"@;]+)/i;

export const isCurlCommand = (address: string): boolean => /^\s*curl(\.exe)?\s/i.test(address);

/**
 * Derives a file name from a URL: `http://my-service.example:8080/x` becomes `my-service-example-8080.yaml`. Returns an
 * empty string if there is no host.
 */
export function fileNameForUrl(address: string): string {
  const stem = slugify(ADDRESS.exec(address)?.[1] ?? '').slice(0, STEM_LENGTH_MAX);
  return stem === '' ? '' : `${stem}.yaml`;
}

export const scenarioFileName = ({ address, file }: NewScenarioForm): string => {
  const name = (file ?? fileNameForUrl(address)).trim() || 'scenario.yaml';
  return /\.ya?ml$/.test(name) ? name : `${name}.yaml`;
};

export function validateNewScenario({ address, people, minutes }: NewScenarioForm): FieldErrors {
  const length = Number(minutes);
  return {
    ...(address.trim() === '' ? { address: 'Enter the URL of the service, such as https://my-service.example/' } : {}),
    ...(parseUserCount(people) === null ? { people: 'Enter a whole number of at least 1' } : {}),
    ...(length > 0 && length <= WEEK_MINUTES ? {} : { minutes: 'Enter a number above 0, such as 0.5 or 10' }),
  };
}

export const formTotalLoad = ({ people, minutes }: NewScenarioForm): Required<Pick<TotalLoadRequest, 'endpoints' | 'forMs'>> => ({
  endpoints: Number(people),
  forMs: Math.round(Number(minutes) * MINUTE_MS),
});

export const toNewScenarioRequest = (form: NewScenarioForm): NewScenarioRequest => ({
  path: scenarioFileName(form),
  address: form.address.trim(),
  ...formTotalLoad(form),
});

/** Returns the form field that an API error refers to, or null. */
export function fieldForKey(key: string): NewScenarioField | null {
  const fields: Readonly<Record<string, NewScenarioField>> = {
    address: 'address',
    base64: 'address',
    endpoints: 'people',
    forMs: 'minutes',
    path: 'file',
  };
  return fields[/^body\.(\w+)/.exec(key)?.[1] ?? ''] ?? null;
}

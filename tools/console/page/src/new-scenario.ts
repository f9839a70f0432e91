// Validates the values of the new-scenario form, derives the file name and builds the request. Only the numbers are
// validated here; the server validates the URL or curl command.

import { plainName } from '../../../../node/base/plain-name.ts';
import type { NewRequest, TotalRequest } from '../../protocol.ts';
import { MINUTE_MS, peopleIn } from './load-form.ts';

export interface NewForm {
  /** A URL or a complete curl command. */
  readonly address: string;
  readonly people: string;
  readonly minutes: string;
  /** Null to derive the name from the URL. */
  readonly file: string | null;
}

export type Field = keyof NewForm;
/** Error messages by field. */
export type Wrong = Readonly<Partial<Record<Field, string>>>;

export const emptyForm: NewForm = { address: '', people: '10', minutes: '1', file: null };

const WEEK_MINUTES = 7 * 24 * 60;
const STEM_LENGTH_MAX = 60;
const ADDRESS = /\b(?:https?|wss?|sips?|h323|wh[ie]ps?):(?:\/\/)?(?:[^\s/?#'"@]*@)?([^\s/?#'"@;]+)/i;

export const isCommand = (address: string): boolean => /^\s*curl(\.exe)?\s/i.test(address);

/**
 * Derives a file name from a URL: `http://my-service.example:8080/x` becomes `my-service-example-8080.yaml`. Returns an
 * empty string if there is no host.
 */
export function fileFor(address: string): string {
  const stem = plainName(ADDRESS.exec(address)?.[1] ?? '').slice(0, STEM_LENGTH_MAX);
  return stem === '' ? '' : `${stem}.yaml`;
}

export const fileOf = ({ address, file }: NewForm): string => {
  const name = (file ?? fileFor(address)).trim() || 'scenario.yaml';
  return /\.ya?ml$/.test(name) ? name : `${name}.yaml`;
};

export function wrongIn({ address, people, minutes }: NewForm): Wrong {
  const length = Number(minutes);
  return {
    ...(address.trim() === '' ? { address: 'Enter the URL of the service, such as https://my-service.example/' } : {}),
    ...(peopleIn(people) === null ? { people: 'Enter a whole number of at least 1' } : {}),
    ...(length > 0 && length <= WEEK_MINUTES ? {} : { minutes: 'Enter a number above 0, such as 0.5 or 10' }),
  };
}

export const totalOf = ({ people, minutes }: NewForm): Required<Pick<TotalRequest, 'endpoints' | 'forMs'>> => ({
  endpoints: Number(people),
  forMs: Math.round(Number(minutes) * MINUTE_MS),
});

export const requestOf = (form: NewForm): NewRequest => ({ path: fileOf(form), address: form.address.trim(), ...totalOf(form) });

/** Returns the form field that an API error refers to, or null. */
export function fieldAt(key: string): Field | null {
  const fields: Readonly<Record<string, Field>> = {
    address: 'address',
    base64: 'address',
    endpoints: 'people',
    forMs: 'minutes',
    path: 'file',
  };
  return fields[/^body\.(\w+)/.exec(key)?.[1] ?? ''] ?? null;
}

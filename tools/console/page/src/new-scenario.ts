// The form for a scenario of one's own, as texts, and what it asks of the console: an address, or a curl command in its
// place, how many people, how long. What an address may be is the console's to say; here only numbers are looked at,
// and a name for the file is made. Pure.

import { plainName } from '../../../../node/base/plain-name.ts';
import type { NewRequest, TotalRequest } from '../../protocol.ts';
import { MINUTE_MS, peopleIn } from './load-form.ts';

export interface NewForm {
  /** Or a whole curl command. */
  readonly address: string;
  readonly people: string;
  readonly minutes: string;
  /** Null: named after the address. */
  readonly file: string | null;
}

export type Field = keyof NewForm;
/** What is wrong, by field; an empty text is nothing. */
export type Wrong = Readonly<Partial<Record<Field, string>>>;

export const emptyForm: NewForm = { address: '', people: '10', minutes: '1', file: null };

const WEEK_MINUTES = 7 * 24 * 60;
const STEM_LENGTH_MAX = 60;
const ADDRESS = /\b(?:https?|wss?|sips?|h323|wh[ie]ps?):(?:\/\/)?(?:[^\s/?#'"@]*@)?([^\s/?#'"@;]+)/i;

export const isCommand = (address: string): boolean => /^\s*curl(\.exe)?\s/i.test(address);

/** `http://my-service.example:8080/x` -> `my-service-example-8080.yaml`; empty when there is no host yet. */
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
    ...(address.trim() === '' ? { address: 'Which service is it? Such as https://my-service.example/' } : {}),
    ...(peopleIn(people) === null ? { people: 'A whole number, from 1' } : {}),
    ...(length > 0 && length <= WEEK_MINUTES ? {} : { minutes: 'A number above 0, such as 0.5 or 10' }),
  };
}

export const totalOf = ({ people, minutes }: NewForm): Required<Pick<TotalRequest, 'endpoints' | 'forMs'>> => ({
  endpoints: Number(people),
  forMs: Math.round(Number(minutes) * MINUTE_MS),
});

export const requestOf = (form: NewForm): NewRequest => ({ path: fileOf(form), address: form.address.trim(), ...totalOf(form) });

/** The form's field that a refusal is about; null = none of them. */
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

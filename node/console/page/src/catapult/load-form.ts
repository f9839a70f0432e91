// Parses and formats the fields for the total load and the tags. A null field of the load keeps the scenario's value.

import { formatDuration, parseDuration } from '../../../../base/duration.ts';
import type { PlanView, TotalLoadRequest } from '../../../protocol.ts';

export interface LoadForm {
  readonly endpoints: string | null;
  readonly meetings: string | null;
  readonly rate: string | null;
  readonly length: string | null;
}

export type PlannedTotal = Extract<PlanView, { ok: true }>['total'];

export const emptyLoadForm: LoadForm = { endpoints: null, meetings: null, rate: null, length: null };

const ENDPOINTS_MAX = 10_000_000;
const MEETINGS_MAX = 1_000_000;
const RATE_MAX = 1_000_000;
export const MINUTE_MS = 60_000;

/** Parses a number of virtual users. Returns null if it is invalid. */
export function parseUserCount(text: string): number | null {
  const count = Number(text);
  return Number.isInteger(count) && count >= 1 && count <= ENDPOINTS_MAX ? count : null;
}

/** Parses a duration. A bare number means minutes. */
function parseDurationField(text: string): number | null {
  const minutes = Number(text);
  const ms = Number.isFinite(minutes) ? minutes * MINUTE_MS : parseDuration(text);
  return ms === null || ms < 1 || parseDuration(`${ms}ms`) === null ? null : Math.round(ms);
}

export interface ParsedLoadForm {
  /** Absent if no field overrides the scenario. */
  readonly total?: TotalLoadRequest;
  /** The fields with invalid values. */
  readonly invalidFields: readonly (keyof LoadForm)[];
}

export function parseLoadForm(form: LoadForm): ParsedLoadForm {
  const invalidFields: (keyof LoadForm)[] = [];
  const read = (name: keyof LoadForm, parse: (text: string) => number | null): number | undefined => {
    const text = form[name]?.trim() ?? '';
    const value = text === '' ? undefined : parse(text);
    if (value === null) invalidFields.push(name);
    return value ?? undefined;
  };
  const endpoints = read('endpoints', parseUserCount);
  const meetings = read('meetings', (text) => (Number(text) <= MEETINGS_MAX ? parseUserCount(text) : null));
  const rate = read('rate', (text) => (Number(text) > 0 && Number(text) <= RATE_MAX ? Number(text) : null));
  const forMs = read('length', parseDurationField);
  const total = {
    ...(endpoints === undefined ? {} : { endpoints }),
    ...(meetings === undefined ? {} : { meetings }),
    ...(rate === undefined ? {} : { rate }),
    ...(forMs === undefined ? {} : { forMs }),
  };
  return Object.keys(total).length === 0 ? { invalidFields } : { total, invalidFields };
}

/** Converts a request to form values. */
export const toLoadForm = ({ endpoints, meetings, rate, forMs }: TotalLoadRequest = {}): LoadForm => ({
  endpoints: endpoints === undefined ? null : String(endpoints),
  meetings: meetings === undefined ? null : String(meetings),
  rate: rate === undefined ? null : String(rate),
  length: forMs === undefined ? null : formatDuration(forMs),
});

const formatRounded = (value: number): string => String(Number(value.toPrecision(6)));

/** Returns the default text of each field, or null if the scenario has no such load. */
export const toPlannedLoadForm = ({ endpoints, meetings, rate, forMs }: PlannedTotal): LoadForm => ({
  endpoints: endpoints === null ? null : formatRounded(endpoints),
  meetings: meetings === undefined ? null : String(meetings),
  rate: rate === null ? null : formatRounded(rate),
  length: forMs === 0 ? null : formatDuration(forMs),
});

/** Parses `build=1234, env=staging`. A comma belongs to a value unless another tag follows it. Returns null if the text is invalid. */
export function parseTags(text: string): Readonly<Record<string, string>> | null {
  const trimmed = text.replace(/[\s,]+$/, '');
  const matches = (trimmed === '' ? [] : trimmed.split(/,(?=[^,=]+=)/)).map((part) => /^\s*([^=,\s][^=,]*)=(.*)$/.exec(part));
  return matches.every((match) => match !== null)
    ? Object.fromEntries(matches.map(([, name = '', value = '']) => [name.trim(), value.trim()]))
    : null;
}

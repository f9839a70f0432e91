// Names the requests of an import, for tables and thresholds. A name is the method and the path, with IDs shown as {id}.
// Requests that share these but differ in their query or body are told apart by their action, then by the name of a
// field, and then by a number. Only the value of an action is shown, because other values may be a user's or secret.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { BODY_KEYS } from '../../plan/http-call-schema.ts';
import { rpcOperationOf } from './operations.ts';
import type { RecordedRequest } from './recording.ts';
import { type ImportedStep, stepText } from './steps.ts';
import { splitRecordedUrl } from './urls.ts';
import { isToken } from './value-shapes.ts';

const NAME_LENGTH_MAX = 80;
/** Longer URLs get a name, because they would fill a table row. */
const PLAIN_LENGTH_MAX = 50;
/** Leaves room for the method and the start of the path. */
const DETAIL_LENGTH_MAX = 56;
/** More requests that differ only in their values are a series, such as polls or pages, which belongs in one row. */
const NUMBERED_MAX = 10;
/** The customary names of a field that selects what an address does. */
const ACTION_FIELD = /(^|[_.-])(action|do|cmd|command|op|operation|method|mode|view|route|controller|module)$/i;

type Field = readonly [name: string, value: unknown];
type IsVariable = (segment: string) => boolean;

interface WrittenStep {
  readonly request: RecordedRequest;
  readonly step: ImportedStep;
}

/** Stands for all requests with the same method, URL and body. */
interface Variant {
  readonly base: string;
  readonly fields: readonly Field[];
  readonly details: string[];
}

/** Adds `name` to each step whose default name, its method and URL, is unsuitable. */
export function withRequestNames<Written extends WrittenStep>(journey: readonly Written[], isVariable: IsVariable): Written[] {
  const variants = new Map<string, Variant>();
  const steps = journey.map((written) => {
    const { request, step } = written;
    const base = baseNameOf(written, isVariable);
    const key = stepText([request.method, base, step.url, ...BODY_KEYS.map((body) => step[body])]);
    const variant = variants.getOrInsertComputed(key, () => ({ base, fields: fieldsOf(step), details: [] }));
    return { written, variant };
  });
  const namesakes = (): Variant[][] => [...Map.groupBy(variants.values(), nameOf).values()].filter(({ length }) => length > 1);
  for (const { fields, details } of namesakes().flat()) details.push(...actionsOf(fields).slice(0, 1));
  for (const traitsOf of [actionsOf, fieldNamesOf]) for (const group of namesakes()) addRarestTrait(group, traitsOf);
  const numbers = new Map(
    namesakes().flatMap((group) => (group.length > NUMBERED_MAX ? [] : group.map((each, index) => [each, index + 1]))),
  );
  return steps.map(({ written, variant }) => {
    const { request, step } = written;
    const number = numbers.get(variant);
    const name = nameOf(variant) + (number === undefined ? '' : ` (${number})`);
    const isDefault = name === `${request.method} ${step.url}` && String(step.url).length <= PLAIN_LENGTH_MAX;
    return isDefault ? written : { ...written, step: { name, ...step } };
  });
}

const shortened = (text: string, lengthMax: number): string =>
  text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 3).toWellFormed()}...`;

/** Leaves room for a number. */
function nameOf({ base, details }: Variant): string {
  const detail = shortened(details.map((text) => ` ${text}`).join(''), DETAIL_LENGTH_MAX);
  return shortened(base, NAME_LENGTH_MAX - ` (${NUMBERED_MAX})`.length - detail.length) + detail;
}

const withoutPlaceholders = (text: string): string =>
  text.replace(/\$\{(?:captured|vars|values|cookie)\.([\w-]+)[^}]*\}/g, '{$1}').replace(/\$+\{/g, '{');

const withoutIds = (path: string, isId: IsVariable): string =>
  path.replace(/[^/]+/g, (segment) => (!/^(v\d+|\{.*\})$/.test(segment) && isId(decodeOrKeep(segment)) ? '{id}' : segment));

function baseNameOf({ request, step }: WrittenStep, isVariable: IsVariable): string {
  const [written = ''] = String(step.url).split('?', 1);
  // A captured link has no path of its own, and the recorded one has the IDs of one user.
  const [recorded = ''] = splitRecordedUrl(request.url).rest.split(/[?;]/, 1);
  const path = written.startsWith('${captured.') ? withoutIds(recorded, isVariable) : written.replace(/^\$\{targets\.[\w-]+\}/, '');
  const operation = rpcOperationOf(step.json);
  return withoutPlaceholders(`${request.method} ${path}${operation === undefined ? '' : ` ${operation.name}`}`);
}

/** Returns the fields of the query and the body, except those whose names may be data. */
function fieldsOf({ url, form, multipart, json }: ImportedStep): Field[] {
  const query = new URLSearchParams(/\?.*/s.exec(String(url))?.[0]);
  const body = form ?? multipart ?? json;
  const fields = [...query, ...Object.entries(typeof body === 'object' ? (body ?? {}) : {})];
  return fields.filter(([name]) => /^[A-Za-z_][\w[\]-]{0,31}$/.test(name) && !isToken(name));
}

function actionsOf(fields: readonly Field[]): string[] {
  const actions = fields.flatMap(([name, value]) => {
    const text = ACTION_FIELD.test(name) && typeof value === 'string' ? withoutPlaceholders(value) : '';
    return /^[\w./:{}-]+$/.test(text) ? `${name}=${withoutIds(text, (segment) => /\d/.test(segment) || isToken(segment))}` : [];
  });
  return [...new Set(actions)];
}

const fieldNamesOf = (fields: readonly Field[]): string[] => [...new Set(fields.map(([name]) => name))];

/** Adds to each variant the first of its traits that the fewest others have, unless all have it. */
function addRarestTrait(group: readonly Variant[], traitsOf: (fields: readonly Field[]) => string[]): void {
  const allTraits = group.flatMap(({ fields }) => traitsOf(fields));
  const uses = Map.groupBy(allTraits, (trait) => trait);
  const countOf = (trait: string): number => uses.get(trait)?.length ?? 0;
  for (const { fields, details } of group) {
    const [rarest] = traitsOf(fields).sort((left, right) => countOf(left) - countOf(right));
    if (rarest !== undefined && countOf(rarest) < group.length) details.push(rarest);
  }
}

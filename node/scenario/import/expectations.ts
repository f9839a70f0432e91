// Derives from a recorded response what its replay must look like. Applications report a refused login or form with
// status 200, so a request must also end at the recorded place and show the recorded signs of success.

import { parseJson } from '../../base/json-path.ts';
import { decodeOrKeep } from '../../base/percent-decode.ts';
import { rpcOperationOf } from './operations.ts';
import type { RecordedRequest } from './recording.ts';
import type { ImportedStep } from './steps.ts';
import type { ValueCorrelator } from './value-correlator.ts';
import type { Sender } from './value-origins.ts';
import { escapeRegex, isCredentialField, isNameField, isPasswordField } from './value-shapes.ts';
import { flowNode } from './yaml-text.ts';

/** A scenario cannot expect a higher status. */
const STATUS_MAX = 599;

/** Call this after all requests are written, when it is known which parts of an address vary. */
export function outcomeKeys({ method, response }: RecordedRequest, values: ValueCorrelator): ImportedStep {
  if (response === null) return {};
  const { status, url, location } = response;
  const path = URL.parse(location ?? url ?? '')?.pathname;
  const destination = path?.startsWith('/') ? { endsAt: pathPatternOf(path, values) } : {};
  if (status >= 300 && status < 400 && status !== 304) return { redirects: 0, expect: '3xx', ...destination };
  return {
    ...(status >= 300 && status <= STATUS_MAX ? { expect: `2xx, ${status}` } : {}),
    ...(url !== undefined && method !== 'GET' ? { redirected: true } : {}),
    ...destination,
  };
}

function pathPatternOf(path: string, values: ValueCorrelator): string {
  // `endsAt` ignores a servlet's session ID.
  const withoutSession = path.replace(/;jsessionid=.*/i, '');
  const segments = withoutSession.split('/').map((segment) => {
    // A segment can have other parameters.
    const [plain = '', parameters] = segment.split(';');
    return values.isVariable(decodeOrKeep(plain)) ? '*' : `${plain}${parameters === undefined ? '' : '*'}`;
  });
  return segments.join('/');
}

/** Returns checks that the recorded response would have passed. */
export function checksOf({ response }: RecordedRequest, { action, passwordFields = [] }: Sender, step: ImportedStep): unknown[] {
  const operation = rpcOperationOf(step.json);
  if (operation === undefined && action === 'read') return [];
  const text = response?.text ?? '';
  const json = parseJson(text);
  const members = typeof json === 'object' && json !== null ? json : undefined;
  // A stream of results, or an empty response, would fail every `json` check.
  if (operation !== undefined && json === undefined && response?.text !== undefined) return [];
  if (operation !== undefined) return absenceChecks(members ?? {}, operation.errors).map(flowNode);
  // A redirect is proof enough, except that a refused login can lead to the same address as an accepted one.
  if (response?.url !== undefined && action !== 'login') return [];
  return (members === undefined ? formChecks(text, step, passwordFields) : resultChecks(members, action)).map(flowNode);
}

const absenceChecks = (members: object, name: string): object[] =>
  Object.hasOwn(members, name) ? [] : [{ name: 'no errors', json: `$.${name}`, exists: false }];

const isSuccess = ([name, value]: [string, unknown]): boolean =>
  /^(ok|success|status|result|authenticated|code)$/i.test(name) &&
  typeof value !== 'object' &&
  /^(true|ok|success|0|200)$/i.test(String(value));

function resultChecks(members: object, action: Sender['action']): object[] {
  const success = Object.entries(members).find(isSuccess);
  if (success !== undefined) return [{ name: 'accepted', json: `$.${success[0]}`, equals: success[1] }];
  return action === 'login' ? absenceChecks(members, 'error') : [];
}

/** A page that asks for a submitted field again has returned the form. */
function formChecks(page: string, { form, multipart }: ImportedStep, passwordFields: readonly string[]): object[] {
  const fields = Object.keys(form ?? multipart ?? {});
  const password = fields.find((name) => isPasswordField(name) || passwordFields.includes(name));
  const field = password ?? fields.find(isNameField) ?? fields.find((name) => !isCredentialField(name));
  if (field === undefined || !page.includes('<')) return [];
  const input = `\\sname=["']?${escapeRegex(field)}["'\\s>]`;
  return new RegExp(input).test(page) ? [] : [{ name: 'form not returned', bodyMatches: `^(?![^]*${input})` }];
}

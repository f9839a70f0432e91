// The errors of a run: their table, and the sentences that quote the most frequent ones.

import { type ErrorFields, hasSampledTrace, traceIdOf } from '../../../base/error-fields.ts';
import { sum } from '../../../stats/numbers.ts';
import { formatCount, plural, truncatedList } from '../../../stats/units.ts';
import { diagnoseError } from '../../explain/errors/diagnosis.ts';
import type { ErrorsSummary, Summary, VerdictReason } from '../../schemas/summary-types.ts';
import { longTableBlocks, type SectionContent, textBlocks } from './blocks.ts';
import { searchText } from './identifiers.ts';
import { overallRequests } from './requests.ts';
import { buildTable, type TableCell } from './table.ts';

type CauseSummary = ErrorsSummary['causes'][number];

const CAUSES_SHOWN = 12;
const CAUSES_QUOTED = 3;
const GROUPS_NAMED = 3;
const CHECKS_NAMED = 3;
/** Of one cause, with an identifier each. */
const REQUESTS_SHOWN = 10;
const QUOTE_LENGTH_MAX = 200;

/** Names the trace of an error's example. It is empty if there is none. */
export function traceText(fields: ErrorFields | undefined): string {
  const traceId = traceIdOf(fields);
  return traceId === undefined ? '' : `${traceId}${hasSampledTrace(fields) ? '' : ' (not sampled)'}`;
}

const REQUESTS_NAMED = 3;

/** Names the most frequent requests of a cause with their counts, and counts the cause's other errors. */
function requestCountsText({ count, requests = [] }: Pick<CauseSummary, 'count' | 'requests'>): string {
  const named = requests.slice(0, REQUESTS_NAMED);
  const otherCount = named.reduce((rest, each) => rest - each.count, count);
  const texts = named.map((each) => `${each.request} (${formatCount(each.count)})`);
  return named.length === 0 ? '' : [...texts, ...(otherCount > 0 ? [`others (${formatCount(otherCount)})`] : [])].join(', ');
}

/** Whether the message of one occurrence would blame one request for the errors of others. */
const isSharedCause = ({ count, requests = [] }: Pick<CauseSummary, 'count' | 'requests'>): boolean =>
  requests.some((each) => each.count < count);

/** A trace ID belongs to `example`, whereas the example session is of the most frequent request. */
const messageOf = (error: CauseSummary): string =>
  isSharedCause(error) && traceText(error.fields) === '' ? (error.exampleMessage ?? error.example) : error.example;

const REQUESTS_COLUMN = { title: 'requests', short: '', kind: 'prose', widthMax: 50, cell: requestCountsText } as const;

const TRACE_COLUMN = {
  title: 'trace ID',
  short: '',
  kind: 'text',
  cell: ({ fields }: CauseSummary) => traceText(fields),
} as const;

/** Returns what to search for in the target's logs, or an empty text. */
const searchHint = ({ identifier, culprit, exampleId }: Pick<CauseSummary, 'identifier' | 'culprit' | 'exampleId'>): string =>
  identifier === undefined ? '' : `${searchText(identifier, culprit)} (example ${exampleId})`;

/** A cause that several requests share has an identifier for each. The table has a column for trace IDs. */
function identifierTexts(error: CauseSummary): string[] {
  const { cause, identifier, fields, requests = [] } = error;
  if (identifier === undefined || traceText(fields) !== '') return [];
  const identified = isSharedCause(error) ? requests.slice(0, REQUESTS_SHOWN).filter((each) => each.identifier) : [];
  if (identified.length === 0) return [`${cause}: ${searchHint(error)}`];
  return identified.map((each) => `${cause} of ${each.request}: ${searchHint(each)}`);
}

export function errorSection({ errors: { targetTotal, generatorTotal, causes } }: Summary): SectionContent {
  const totals = [
    ...(targetTotal > 0 ? [`${formatCount(targetTotal)} from the target`] : []),
    ...(generatorTotal > 0 ? [`${formatCount(generatorTotal)} from the load generator`] : []),
  ];
  const sideCell = (side: string): TableCell => (side === 'generator' ? { text: side, tone: 'warn' } : { text: side, short: '' });
  const table = buildTable(causes, [
    { title: 'count', short: '', isBold: true, cell: ({ count }) => formatCount(count) },
    {
      title: 'cause',
      short: '',
      kind: 'text',
      tone: 'bad',
      cell: ({ cause, side, group }) => ({ text: cause, examples: { kind: 'error', cause, side, group } }),
    },
    { title: 'side', short: '', kind: 'text', cell: ({ side }) => sideCell(side) },
    { title: 'group', short: '', kind: 'text', tone: 'name', cell: ({ group }) => group },
    ...(causes.some(isSharedCause) ? [REQUESTS_COLUMN] : []),
    { title: 'example', short: '', kind: 'prose', isFlexible: true, tone: 'dim', cell: messageOf },
    ...(causes.some(({ fields }) => traceIdOf(fields)) ? [TRACE_COLUMN] : []),
  ]);
  const identifiers = causes.slice(0, CAUSES_SHOWN).flatMap(identifierTexts);
  const blocks = [...longTableBlocks(table, CAUSES_SHOWN, 'cause'), ...textBlocks(identifiers, 'dim')];
  return { title: 'Errors', note: totals.join(', '), blocks };
}

/** Returns true if every request failed or, in a run without requests, every user. */
export function isAllFailed(summary: Summary): boolean {
  const { total } = summary.load;
  const sent = overallRequests(summary).filter(({ count }) => count > 0);
  return sent.length > 0
    ? sent.every(({ failed, count, judged = count }) => judged > 0 && failed >= judged)
    : total.failed >= total.started;
}

type MergedCause = ReturnType<typeof causesOverGroups>[number];

/** Sums each cause at one address over all groups, the most frequent first. `first` is the group that had it most often. */
export const causesOverGroups = (causes: readonly CauseSummary[]) =>
  [...Map.groupBy(causes, (error) => `${error.side} ${error.cause} ${diagnoseError(error).address}`).values()]
    .map((same) => ({ first: same[0]!, groups: same.map(({ group }) => group), count: sum(same.map(({ count }) => count)) }))
    .sort((left, right) => right.count - left.count);

/** The trace of a cause's own example is a sampled one if there was any. */
const identifierOf = (error: CauseSummary): string =>
  traceText(error.fields) === '' ? searchHint(error) : `trace ID ${traceText(error.fields)}`;

/** A response is quoted. Without one, the diagnosis is clearer than the message of the operating system or of OpenSSL. */
function causeText({ first, groups, count }: MergedCause, namesGroups: boolean): string {
  const { text, address, isNoResponse } = diagnoseError(first);
  const message = (traceText(first.fields) === '' && first.exampleMessage) || first.example;
  const quote = message.length > QUOTE_LENGTH_MAX ? `${message.slice(0, QUOTE_LENGTH_MAX).toWellFormed()}…` : message;
  const side = first.side === 'generator' ? ' of the load generator' : '';
  const scope = namesGroups ? ` in ${truncatedList(groups, GROUPS_NAMED, (rest) => ` and ${plural(rest, 'more group')}`)}` : '';
  const subject = `${plural(count, 'error')}${side}${scope}`;
  const identifier = identifierOf(first);
  const ending = identifier === '' ? '' : `; ${identifier}`;
  if (isNoResponse && address !== null && !isSharedCause(first)) return `${subject}: ${text} at ${address}${ending}`;
  const isSelfExplanatory = quote.includes(text.replace(/^status /, ''));
  return `${subject}${isSelfExplanatory ? '' : ` (${text})`}${count > 1 ? ', such as' : ''}: ${quote}${ending}`;
}

/** Quotes the most frequent causes, and counts the others. Of a cause that one of `reasons` quotes, it has only the identifier. */
export function errorTexts({ errors, load }: Summary, reasons: readonly VerdictReason[]): string[] {
  const isQuoted = ({ first }: MergedCause): boolean => {
    if (first.side === 'generator') return reasons.some(({ code }) => code === 'generator-errors');
    const { text, isNoResponse } = diagnoseError(first);
    const quotes = isNoResponse ? [text] : [text, first.example];
    return reasons.some(({ code, message }) => code === 'not-in' && quotes.every((quote) => message.includes(quote)));
  };
  const shown = causesOverGroups(errors.causes).slice(0, CAUSES_QUOTED);
  const identify = ({ first }: MergedCause): string =>
    identifierOf(first) && `${diagnoseError(first).text}: search for ${identifierOf(first)}`;
  const texts = shown.map((cause) => (isQuoted(cause) ? identify(cause) : causeText(cause, load.groups.length > 1)));
  // summary.json lists a limited number of causes, whereas the totals count all errors.
  const hiddenCount = errors.targetTotal + errors.generatorTotal - sum(shown.map(({ count }) => count));
  return [...texts, hiddenCount > 0 ? `${plural(hiddenCount, 'error')} with other causes` : ''].filter((text) => text !== '');
}

/** Names the checks that failed and are not among the errors. */
export function failedCheckTexts({ categories, errors }: Summary): string[] {
  const checks = categories.find(({ category }) => category === 'checks')?.metrics ?? [];
  const failed = checks.flatMap(({ tags: { check }, values }) => {
    const isError = errors.causes.some(({ cause }) => cause === `check-failed:${check}`);
    return check === undefined || isError || values.kind !== 'rate' ? [] : { check, count: values.total - values.pass };
  });
  const texts = failed
    .filter(({ count }) => count > 0)
    .sort((left, right) => right.count - left.count)
    .map(({ check, count }) => `"${check}" (${formatCount(count)})`);
  return texts.length === 0 ? [] : [`failed checks: ${truncatedList(texts, CHECKS_NAMED)}`];
}

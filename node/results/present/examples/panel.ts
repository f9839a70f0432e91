// Draws the list of topics, and the side panel with the examples of one topic. Panels are popovers, which need no script
// and leave the page where it is. The healthy example opens on the other side, so that the two can be compared.

import type { Example, ExampleLog } from '../../../stats/examples/example-types.ts';
import { harOf, hasRequests } from '../../../stats/examples/har.ts';
import { hasSignaling, pcapOf } from '../../../stats/examples/pcap.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import { displayText } from '../view/display-text.ts';
import { IDENTIFIER_LABELS, meetingText } from '../view/identifiers.ts';
import { logTimeText, serverLogRemarks } from '../view/server-logs.ts';
import { element, remark, type ViewContent, type ViewElement } from './element.ts';
import { ladder } from './ladder.ts';
import { hearingGrid, qualityCharts, recordings } from './media.ts';
import { choicesOf, describeReason, type ExampleTopic, findTopic } from './topics.ts';
import { waterfall } from './waterfall.ts';

export interface PanelContext {
  readonly topics: readonly ExampleTopic[];
  /** The version of quilt-swarm, which a HAR file names. */
  readonly version: string;
}

const ADDRESS_LABELS = { signaling: 'Signaling', media: 'Media', request: 'Connection' } as const;
const KINDS = {
  error: { label: 'error', tone: 'ex-bad' },
  quality: { label: 'lowest', tone: 'ex-dim' },
  slow: { label: 'slowest', tone: 'ex-dim' },
  healthy: { label: 'healthy', tone: 'ex-good' },
} as const;

const kindBadge = ({ kind }: ExampleTopic): ViewElement => element('span', `ex-badge ${KINDS[kind].tone}`, KINDS[kind].label);
const utcTime = (unixMs: number): string => new Date(unixMs).toISOString();
const copyable = (text: string): ViewElement => element('code', { class: 'ex-copy', title: 'One click selects the whole value' }, text);

function facts(example: Example): ViewElement {
  const { id, startedAtUnixMs, atMs, node, region, group, type, endpointIndex, meeting, addresses, identifiers } = example;
  const fact = (label: string, ...value: ViewContent[]): ViewContent => [element('dt', '', label), element('dd', '', value)];
  const identifierFacts = [...Map.groupBy(identifiers, ({ kind }) => kind)].map(([kind, all]) => {
    const [first, ...others] = all.map(({ value }) => element('div', '', copyable(value)));
    const folded = others.length > 0 && element('details', '', element('summary', 'ex-dim', `${others.length} more`), others);
    return fact(IDENTIFIER_LABELS[kind], first, folded);
  });
  return element(
    'dl',
    '',
    identifierFacts,
    example.culprits?.map(({ name, identifier }) =>
      fact('Sender', name, identifier && [`, ${IDENTIFIER_LABELS[identifier.kind]} `, copyable(identifier.value)]),
    ),
    fact('Time (UTC)', copyable(utcTime(startedAtUnixMs + atMs)), ` ${(atMs / 1000).toFixed(3)} s into the session`),
    fact('Endpoint', `${group} #${endpointIndex} (${type}) on ${node}`, region && ` in ${region}`),
    meeting && fact('Meeting', meetingText(meeting)),
    addresses.map(({ role, transport, local, remote }) =>
      fact(ADDRESS_LABELS[role], local && [copyable(local), ' → '], copyable(remote), ` ${transport}`),
    ),
    fact('Example ID', copyable(id)),
  );
}

function download(label: string, fileName: string, bytes: Uint8Array): ViewElement {
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  return element('a', { download: fileName, href: `data:application/octet-stream;base64,${base64}` }, `Download ${label}`);
}

function actions(example: Example, { topics, version }: PanelContext): ViewElement {
  const { id, group, reason, links = [] } = example;
  const healthy = reason.kind !== 'healthy' && findTopic(topics, { kind: 'healthy', group });
  // Examples come from other nodes and from files, so the scheme is checked again.
  const webLinks = links.filter(({ url }) => /^https?:\/\//i.test(url));
  return element(
    'p',
    'ex-actions',
    webLinks.map(({ name, url }) => element('a', { href: url, target: '_blank', rel: 'noreferrer' }, `${name} ↗`)),
    healthy && element('button', { type: 'button', popovertarget: healthy.id }, 'Compare with a healthy session'),
    hasRequests(example) && download('HAR', `example-${id}.har`, new TextEncoder().encode(JSON.stringify(harOf([example], version)))),
    hasSignaling(example) && download('pcap', `example-${id}.pcap`, pcapOf([example])),
  );
}

function serverLines(log: ExampleLog): ViewContent {
  const rows = log.lines.map(({ unixMs, source, text }) =>
    element('div', '', element('span', 'ex-dim', `${logTimeText(unixMs)} ${source} `), text),
  );
  const remarks = serverLogRemarks(log).map((text) => remark(text));
  return [element('h4', '', 'Server logs'), rows.length > 0 && element('div', 'ex-log', rows), remarks];
}

function exampleBody(example: Example, context: PanelContext): ViewContent {
  const { events, omittedEvents, quality = [], hearing, seeing, addresses } = example;
  const messages = events.filter((event) => event.kind === 'message');
  const hasOnlyRequests = hasRequests(example) && messages.every(({ protocol }) => protocol === 'http');
  const isJourney = hasOnlyRequests && addresses.every(({ role }) => role !== 'media');
  const media = [
    quality.length > 0 && [element('h4', '', 'Quality over time'), qualityCharts(quality)],
    hearing && [element('h4', '', 'Who heard whom'), hearingGrid(hearing)],
    seeing && [element('h4', '', 'Who saw whom'), hearingGrid(seeing, 'video')],
    recordings(example),
  ];
  const history = [
    events.length > 0 && [element('h4', '', isJourney ? 'Requests' : 'Messages'), isJourney ? waterfall(example) : ladder(example)],
    omittedEvents > 0 && remark(`Events of this session that were not kept: ${formatCount(omittedEvents)}.`),
  ];
  const logs = example.serverLog && serverLines(example.serverLog);
  return [facts(example), actions(example, context), logs, example.reason.kind === 'quality' ? [media, history] : [history, media]];
}

/** An example from a damaged file must not take the whole report with it. */
function bodyOrRemark(example: Example, context: PanelContext): ViewContent {
  try {
    return exampleBody(example, context);
  } catch (error) {
    return remark(`This example cannot be shown (${String(error)}).`);
  }
}

const closeButton = (id: string): ViewElement =>
  element('button', { type: 'button', popovertarget: id, popovertargetaction: 'hide', autofocus: true }, 'Close');

/** Draws the panels that a number with several causes opens. Closing the examples of one cause returns there. */
export function choicePanels(topics: readonly ExampleTopic[]): ViewElement[] {
  const row = ({ id, title, group, examples }: ExampleTopic): ViewElement =>
    element(
      'div',
      'ex-example',
      element('button', { type: 'button', popovertarget: id }, displayText(title), ` · ${group}`),
      remark(displayText(describeReason(examples[0]!.reason).detail)),
    );
  return [...choicesOf(topics)].map(([id, choices]) =>
    element(
      'div',
      { id, class: 'ex-panel', popover: 'auto', role: 'dialog', 'aria-label': 'Examples by cause' },
      element('div', 'ex-title', element('h3', '', 'Examples by cause'), closeButton(id)),
      choices.map(row),
    ),
  );
}

/** Draws at most `shownMax` examples, of which the first is expanded. */
export function topicPanel(topic: ExampleTopic, context: PanelContext, shownMax = topic.examples.length): ViewElement {
  const { id, kind, title, group, examples } = topic;
  const shown = examples.slice(0, shownMax).map((example, index) => {
    const clock = element('span', 'ex-dim', `${utcTime(example.startedAtUnixMs + example.atMs).slice(11, 19)} UTC `);
    const summary = element('summary', '', clock, describeReason(example.reason).detail);
    return element('details', { class: 'ex-example', open: index === 0 || undefined }, summary, bodyOrRemark(example, context));
  });
  const heading = element('h3', '', title, element('span', 'ex-dim', ` · ${group}`));
  const omitted = examples.length - shown.length;
  return element(
    'div',
    { id, class: `ex-panel ex-of-${kind}`, popover: 'auto', role: 'dialog', 'aria-label': displayText(`Examples: ${title}, ${group}`) },
    element('div', 'ex-title', kindBadge(topic), heading, closeButton(id)),
    shown,
    omitted > 0 && remark(`The command quilt-swarm examples shows ${plural(omitted, 'further example')}.`),
  );
}

/** With more topics, the list folds the rest. */
const LISTED_MAX = 12;

export function topicList(topics: readonly ExampleTopic[]): ViewElement {
  const rows = topics.map((topic) =>
    element(
      'button',
      { type: 'button', popovertarget: topic.id },
      kindBadge(topic),
      element('span', 'ex-clip ex-request', displayText(topic.title)),
      element('span', 'ex-clip', displayText(topic.group)),
      element('span', 'ex-clip ex-dim ex-wide', displayText(describeReason(topic.examples[0]!.reason).detail)),
      element('span', 'ex-time ex-wide', plural(topic.examples.length, 'example')),
    ),
  );
  const rest = rows.slice(LISTED_MAX);
  const folded = rest.length > 0 && element('details', '', element('summary', '', `${rest.length} more`), rest);
  return element('div', 'ex-list', rows.slice(0, LISTED_MAX), folded);
}

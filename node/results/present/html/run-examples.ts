// The report section that lists the example sessions and holds their panels.

import type { ViewElement } from '../examples/element.ts';
import { choicePanels, topicList, topicPanel } from '../examples/panel.ts';
import { EXAMPLE_STYLE } from '../examples/style.ts';
import { missingExamplesText } from '../examples/topics.ts';
import { note } from './components.ts';
import { type HtmlContent, html, renderHtml } from './html.ts';
import type { ReportContext } from './report-context.ts';

/** Markup and downloads take several times the size of examples.json. Above this length, each topic shows one example. */
const PANELS_LENGTH_MAX = 4_000_000;

function markupOf(content: ViewElement | string): HtmlContent {
  if (typeof content === 'string') return content;
  const { tag, attributes, children } = content;
  const pairs = Object.entries(attributes).map(([name, value]) => value !== undefined && html` ${name}="${value !== true && value}"`);
  return html`<${tag}${pairs}>${children.map(markupOf)}${tag !== 'img' && html`</${tag}>`}`;
}

export function examplesSection({ topics, examplesFlaw, summary }: ReportContext): HtmlContent {
  const flawText = examplesFlaw ?? missingExamplesText(topics, summary);
  const flaw = flawText !== undefined && note(flawText);
  if (topics.length === 0) return flaw;
  const panels = (shownMax?: number): HtmlContent =>
    topics.map((topic) => markupOf(topicPanel(topic, { topics, version: summary.run.version }, shownMax)));
  const complete = panels();
  return [
    html`<style>${EXAMPLE_STYLE}</style>`,
    flaw,
    note('A sample of single sessions. The underlined values in the tables open them too.'),
    markupOf(topicList(topics)),
    choicePanels(topics).map(markupOf),
    renderHtml(complete).length <= PANELS_LENGTH_MAX ? complete : panels(1),
  ];
}

// Renders a self-contained HTML page with a header, a table of contents and sections. Its Content Security Policy
// forbids scripts and all network requests, so it looks the same wherever and whenever it is opened.

import { type HtmlContent, html, renderHtml } from './html.ts';
import { STYLE } from './style.ts';

export interface HtmlSection {
  readonly title: string;
  readonly body: HtmlContent;
  /** A short remark next to the title. */
  readonly note?: string | undefined;
  readonly isFolded?: boolean;
}

export interface HtmlDocumentInit {
  readonly title: string;
  /** What was tested, shown below the title. */
  readonly target?: string | undefined;
  readonly subtitle?: HtmlContent;
  /** Precedes the table of contents. */
  readonly lead?: HtmlContent;
  /** Sections with an empty body are left out. */
  readonly sections: readonly HtmlSection[];
}

/** A page with fewer sections has no table of contents. */
const LISTED_SECTIONS_MIN = 5;

const anchorOf = (title: string): string => title.toLowerCase().replace(/[^a-z0-9]+/g, '-');

function sectionHtml({ title, note, body, isFolded }: HtmlSection): HtmlContent {
  const heading = html`<h2>${title}${Boolean(note) && html` <small>${note}</small>`}</h2>`;
  const content = isFolded ? html`<details class="folded"><summary>${heading}</summary>${body}</details>` : [heading, body];
  return html`<section id="${anchorOf(title)}">${content}</section>\n`;
}

export function htmlDocument({ title, target, subtitle, lead, sections }: HtmlDocumentInit): string {
  const shown = sections.filter(({ body }) => renderHtml(body) !== '');
  const links = shown
    .filter(({ isFolded }) => !isFolded)
    .map((section) => html`<a href="#${anchorOf(section.title)}">${section.title}</a>`);
  return renderHtml(html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:; media-src data:; base-uri 'none'; form-action 'none'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · quilt-swarm</title>
${STYLE}
</head>
<body>
<header><p class="brand">quilt-swarm</p><h1>${title}</h1>${target !== undefined && html`<p class="target">Target: <b>${target}</b></p>`}<p class="note">${subtitle}</p></header>
<main>
${lead}
${links.length >= LISTED_SECTIONS_MIN && html`<nav aria-label="Contents">${links}</nav>`}
${shown.map(sectionHtml)}
</main>
</body>
</html>
`);
}

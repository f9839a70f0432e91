// Renders a self-contained HTML page with a header, a table of contents and sections. Its Content Security Policy
// forbids scripts and all network requests, so it looks the same wherever and whenever it is opened.

import { type HtmlContent, html, renderHtml } from './html.ts';
import { STYLE } from './style.ts';

export interface HtmlSection {
  readonly title: string;
  readonly body: HtmlContent;
}

export interface HtmlDocumentInit {
  readonly title: string;
  /** What was tested, shown below the title. */
  readonly target?: string | undefined;
  readonly subtitle?: HtmlContent;
  /** Sections with an empty body are left out. */
  readonly sections: readonly HtmlSection[];
}

/** A page with fewer sections has no table of contents. */
const LISTED_SECTIONS_MIN = 5;

const anchorOf = (title: string): string => title.toLowerCase().replace(/[^a-z0-9]+/g, '-');

export function htmlDocument({ title, target, subtitle, sections }: HtmlDocumentInit): string {
  const shown = sections.filter(({ body }) => renderHtml(body) !== '');
  const links = shown.map((section) => html`<a href="#${anchorOf(section.title)}">${section.title}</a>`);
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
${shown.length >= LISTED_SECTIONS_MIN && html`<nav aria-label="Contents">${links}</nav>`}
<main>
${shown.map((section) => html`<section id="${anchorOf(section.title)}"><h2>${section.title}</h2>${section.body}</section>\n`)}
</main>
</body>
</html>
`);
}

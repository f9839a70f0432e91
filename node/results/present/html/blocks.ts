// Draws the blocks of a result's section in a page.

import type { ExampleTopic } from '../examples/topics.ts';
import type { Block } from '../view/blocks.ts';
import { collapsible, modelTable } from './components.ts';
import { type HtmlContent, html } from './html.ts';

const OPEN_ROWS = 12;

export const blocksHtml = (blocks: readonly Block[], topics: readonly ExampleTopic[] = []): HtmlContent =>
  blocks.map((block) => {
    if (block.kind === 'table') return modelTable(block.table, OPEN_ROWS, topics);
    if (block.kind === 'code') return html`<pre>${block.lines.join('\n')}</pre>`;
    if (block.kind === 'group') return collapsible(block.title, blocksHtml(block.blocks, topics));
    const { label, text, tone = '' } = block;
    if (label !== undefined) return html`<p class="fact"><b>${label}</b> <span>${text}</span></p>`;
    return html`<p class="${tone === 'dim' ? 'note' : tone}">${text}</p>`;
  });

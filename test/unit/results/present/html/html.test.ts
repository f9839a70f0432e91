// Tests that text stays text in a page.

import { expect, it } from 'vitest';
import { html, renderHtml } from '../../../../../node/results/present/html/html.ts';

it('replaces control characters, and keeps line breaks and tabs', () => {
  expect(renderHtml(html`<pre>${'<a>\u001b[2J\0\u009b\u202e\r\n\tb\n'}</pre>`)).toBe(
    '<pre>&lt;a&gt;\ufffd[2J\ufffd\ufffd\ufffd\n\tb\n</pre>',
  );
});

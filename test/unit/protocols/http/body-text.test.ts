// A response may name its charset in its body instead of its header.

import { expect, it } from 'vitest';
import { bodyText } from '../../../../node/protocols/http/response-body.ts';

it.each([
  ['a meta tag', Buffer.from('<meta charset="iso-8859-1">Größe', 'latin1')],
  ['an XML declaration', Buffer.from('<?xml version="1.0" encoding="windows-1252"?><a>Größe</a>', 'latin1')],
  ['a byte order mark', Buffer.from('\ufeffGröße', 'utf16le')],
  ['a big-endian byte order mark', Buffer.from('\ufeffGröße', 'utf16le').swap16()],
  ['a wrong declaration in valid UTF-8', Buffer.from('<meta charset="iso-8859-1">Größe')],
])('reads a body with %s', (_, bytes) => {
  expect(bodyText(bytes, { 'content-type': 'text/html' }).text).toContain('Größe');
});

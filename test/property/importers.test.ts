// Checks that imported text is preserved exactly. A scenario generated from a recording or command line must send the
// same request after passing through YAML, variables and templates. The generated URLs and bodies consist of sequences
// that are special to one of those layers.

import { expect, it } from 'vitest';
import { cases, fc } from '../support/fast-check.ts';
import { anyText } from '../support/web/awkward-text.ts';
import { harOf } from '../support/web/har.ts';
import { imported, requestsOf } from '../support/web/imported-scenario.ts';

/** Generates URLs as a browser sends them, encoded according to the URL standard. A header value is a single line. */
const anyAddress = fc.tuple(anyText, anyText, anyText).map(([path, name, value]) => {
  const url = new URL('http://h.example/');
  url.pathname = path;
  url.search = `${encodeURIComponent(name.toWellFormed())}=${value}`;
  return url.href;
});
const anyField = anyText.map((text) => text.replace(/[\0\r\n]/g, '').trim());
/** Command-line arguments cannot contain NUL, and lone surrogates cannot be encoded as UTF-8. */
const anyArgument = anyText.map((text) => text.replaceAll('\0', '').toWellFormed());
const anyJson = fc.dictionary(
  anyText,
  fc.oneof(anyText, fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true }), fc.constant(null), fc.array(anyText)),
  {
    maxKeys: 4,
  },
);

const SEED = 4711;
const options = cases(60, SEED);

it('preserves text from a HAR file', async () => {
  await fc.assert(
    fc.property(
      anyAddress,
      anyField,
      anyText,
      anyJson,
      fc.array(fc.tuple(anyText, anyText), { maxLength: 4 }),
      (url, field, text, json, fields) => {
        const form = new URLSearchParams(fields.map(([name, value]) => [name.toWellFormed(), value.toWellFormed()])).toString();
        const type = { 'content-type': 'text/x' };
        const scenario = imported(
          harOf([
            { url, headers: { 'x-a': field } },
            { url, post: text, headers: type },
            { url, post: json },
            { url, post: form },
          ]),
          { name: `${text}.har` },
        );
        const [get, post, posted, filled] = requestsOf(scenario);
        const urlOf = (request = get): string => `${request?.origin}${request?.path}`;
        expect([urlOf(), get?.headers['x-a'] ?? '', post?.body ?? '']).toEqual([url, field, text]);
        expect(JSON.parse(posted?.body ?? '')).toEqual(JSON.parse(JSON.stringify(json)));
        expect([...new URLSearchParams(filled?.body ?? '')]).toEqual([...new URLSearchParams(form)]);
      },
    ),
    options,
  );
});

/** The quoting styles that browsers produce. The tables in test/unit cover more variants. */
const shells: Readonly<Record<string, (text: string) => string>> = {
  quotes: (text) => `'${text.replaceAll("'", "'\\''")}'`,
  'ANSI quotes': (text) =>
    `$'${text.replace(/[\\']/g, '\\$&').replace(/[^\x20-\x7e]|!/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`)}'`,
  'double quotes': (text) => `"${text.replace(/[\\"$`]/g, '\\$&')}"`,
  'the Windows command line': (text) => {
    const escaped = text.replace(/\\/g, '\\\\').replace(/"/g, '\\"');
    const carets = escaped.replace(/[^a-zA-Z0-9\s_\-:=+~'/.',?;()*`]/g, '^$&').replace(/%(?=[a-zA-Z0-9_])/g, '%^');
    return `^"${carets.replace(/\r?\n/g, '^\n\n')}^"`;
  },
};

it.each(Object.keys(shells))('preserves text from a curl command with %s', async (shell) => {
  const quoted = shells[shell] as (text: string) => string;
  const isWindows = shell.includes('Windows');
  await fc.assert(
    fc.property(anyAddress, anyField, anyArgument, (url, field, argument) => {
      // The Windows command line turns every line ending into a line feed.
      const text = isWindows ? argument.replace(/\r\n?/g, '\n') : argument;
      // HTTP cannot carry a control character in a header, so the import refuses one.
      const header = field
        .toWellFormed()
        .replace(/(?![\t\x80-\x9f])\p{Cc}/gu, '')
        .trim();
      const args = ['curl', quoted(url), '-H', quoted(`x-a: ${header}`), '-H', quoted('content-type: text/x'), '--data-raw', quoted(text)];
      const [request] = requestsOf(imported(args.join(' ')));
      expect([`${request?.origin}${request?.path}`, request?.headers['x-a'] ?? '', request?.body ?? '']).toEqual([url, header, text]);
    }),
    options,
  );
});

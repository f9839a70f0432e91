// The copy of a scenario that others read has no credentials, and is otherwise unchanged.

import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { maskScenario } from '../../../node/scenario/mask-scenario.ts';

const behavior = (lines: string): string => `groups:\n  a:\n    behavior:\n${lines.replace(/^/gm, '      ')}\n`;

it.each([
  ['auth: { basic: { user: ann, password: MARKER-1 } }', 'auth: { basic: { user: ann, password: "..." } }'],
  ["headers: { Authorization: 'Bearer MARKER-1' }", 'headers: { Authorization: "Bearer ..." }'],
  ['url: /a?token=MARKER-1&page=2', 'url: "/a?token=...&page=2"'],
  ['url: http://ann:MARKER-1@host/', 'url: "http://ann:...@host/"'],
  ['password: "MARKER\\u002d\\"1"', 'password: "..."'],
  ['password: |\n  MARKER-1\n  MARKER-2\nnext: 1', 'password: "..."\nnext: 1'],
  ['pin: 0471\npasscode: 12', 'pin: "..."\npasscode: "..."'],
  ['url: / # was /?token=MARKER-1\n# password: MARKER-2\n# auth2: x', 'url: / # was /?token=...\n# password: ...\n# auth2: ...'],
])('masks %j', (written, shown) => {
  expect(maskScenario(behavior(written))).toBe(behavior(shown));
});

it('masks the defaults of secret variables, and given values', () => {
  const text = 'variables: { token: MARKER-1, code: { default: MARKER-2, secret: true }, room: blue }\nname: a-GIVEN-VALUE\n';
  expect(parse(maskScenario(text, ['GIVEN-VALUE']))).toEqual({
    variables: { token: '...', code: { default: '...', secret: true }, room: 'blue' },
    name: 'a-...',
  });
});

it('keeps references, captures, files and settings', () => {
  const text = behavior(
    "password: '${data.password}'  # from the table\ncaptures: { token: $.token }\ntls: { key: ./a.key }\ncookies: true",
  );
  expect(maskScenario(text)).toBe(text);
});

it('masks by name in a file with a syntax error', () => {
  expect(maskScenario('a: [\npassword: MARKER-1\nb: { user: ann, pin: 4711 }\nurl: /?key=MARKER-2\n')).toBe(
    'a: [\npassword: ...\nb: { user: ann, pin: ...}\nurl: /?key=...\n',
  );
});

// The spellings by which code reads its environment, and the text that only looks like them.

import { expect, it } from 'vitest';
import { interpreterOf } from '../../../../node/app/needs/code-reads.ts';
import { readsOfJavaScript, readsOfOtherLanguage } from '../../../../node/app/needs/source-reads.ts';

it.each<[string, (string | null)[]]>([
  ["const a = process.env.A ?? 'default';", ['A']],
  ['f(process.env[\'A\'], process.env["B"], process.env[`C`], process["env"].D);', ['A', 'B', 'C', 'D']],
  ['f(process?.env?.A, process.env?.["B"], globalThis.process.env.C, process.env.D!);', ['A', 'B', 'C', 'D']],
  ["const { A, B: b, C = f(1, 'x,y') } = process.env;", ['A', 'B', 'C']],
  ["import { env } from 'node:process';\nf(env.A, other.env.B, { env: 1 });", ['A']],
  ["import { argv, env as e } from 'process';\nconst { A } = e;", ['A']],
  ["import p from 'node:process';\nf(p.env.A);", ['A']],
  ["const { env } = require('process');\nf(env.A, require('node:process').env.B);", ['A', 'B']],
  ['const e = process.env;\nf(e.A, e["B"]);', ['A', 'B']],
  ['const { env: e } = process;\nf(e.A);', ['A']],
  ["if ('A' in process.env) f();", ['A']],
  ['f(`/u/${process.env.A}/${{ a: `${process.env.B}` }.a} process.env.C`);', ['A', 'B']],
  ["f(/['`]/, a / b, process.env.A, c / d, 'http://host', process.env.B);", ['A', 'B']],
  ["process.env.A = process.env.A || 'a';\nprocess.env.B ??= 'b';", ['A', 'A', 'B']],
  ['f(process.env[name]);', [null]],
  ['f({ ...process.env });', [null]],
  ['const { A, ...rest } = process.env;', ['A', null]],
  ["// process.env.A\n/* process.env.B */ f('process.env.C', /process.env.D/);", []],
  ["process.env.A = '0';\nf(process.env.A);\ndelete process.env.B;", []],
  ['const env = { A: 1 };\nf(env.A, child.process.env.B, process.environment);', []],
  [
    "import fs from 'node:fs';\nfs.readFileSync('a.json');\nreadFile(join(process.cwd(), 'b.json'));\nreadFile(path);",
    ['a.json', 'b.json'],
  ],
  ["import { exec, spawn } from 'child_process';\nexec('jq .a');\nspawn('aws', []);\n/a/.exec('text');", ['jq', 'aws']],
  ["db.readFile('a');\nspawn('monster');", []],
])('finds in %j the reads %j', (source, names) => {
  expect(readsOfJavaScript(source).map(({ name }) => name)).toEqual(names);
});

it.each<[string, boolean, (string | null)[]]>([
  ['os.environ["A"], os.environ.get(\'B\'), os.getenv("C", 1), os.environ[name] # os.getenv("D")', false, ['A', 'B', 'C', null]],
  ["ENV['A'] + ENV.fetch('B')", false, ['A', 'B']],
  ['OWN=1\nB=${B:-b}\nfor I in 1; do echo "$A $OWN $I $RANDOM $lower"; done # $C', true, ['B', 'A']],
])('finds in %j (shell: %s) the variables %j', (source, isShell, names) => {
  expect(readsOfOtherLanguage(source, isShell).map(({ name }) => name)).toEqual(names);
});

it('reads past the literals that a large imported file becomes', () => {
  const rows = 'a,"b"\n'.repeat(100_000);
  const source = `const csv = ${JSON.stringify(rows)}, text = \`${rows}\`, bytes = "${'A'.repeat(20_000_000)}";\nf(process.env.A);`;
  expect(readsOfJavaScript(source).map(({ name }) => name)).toEqual(['A']);
});

it('finds the interpreter of a script', () => {
  const lines = ['#!/usr/bin/env node', '#! /usr/bin/env -S A=1 ruby -w', '#!/bin/sh -e', '\x7fELF'];
  expect(lines.map(interpreterOf)).toEqual(['node', 'ruby', '/bin/sh', undefined]);
});

// The spellings by which code reads its environment, and the text that only looks like them.

import { expect, it } from 'vitest';
import { interpreterOf } from '../../../../node/app/needs/code-reads.ts';
import { readsOfShell } from '../../../../node/app/needs/shell-reads.ts';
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
  ['const {env:{A}} = process, { argv, env: { B, C = 1 } } = globalThis.process;', ['A', 'B', 'C']],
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
  // These paths lead into the bundle on every machine.
  ["import fs from 'fs';\nfs.readFileSync(new URL('./a', import.meta.url));\nfs.readFileSync(join(import.meta.dirname, 'a'));", []],
  ["db.readFile('a');\nspawn('monster');", []],
])('finds in %j the reads %j', (source, names) => {
  expect(readsOfJavaScript(source).map(({ name }) => name)).toEqual(names);
});

it.each<[string, (string | null)[]]>([
  ["execSync('cd /tmp && nosuch1 x'); execSync('echo a | nosuch2'); execSync('echo hi');", ['nosuch1', 'nosuch2']],
  ["const run = promisify(execFile), sh = util.promisify(cp.exec); await run('nosuch3'); sh('a | b'); db.run('c');", ['nosuch3', 'a', 'b']],
  ["promisify(exec)('a; b'); cp.exec(`psql -c ${query}`); db.exec('select 1');", ['a', 'b', 'psql']],
  ["spawn('sh', ['-c', 'mysql -e \"a; b\" $A']); spawn('env', ['B=1', 'ruby', file]);", ['sh', 'A', 'mysql', 'env', 'ruby']],
  ["spawn('a', ['|', 'b', '$A']); spawn('c | d', { shell: true });", ['a', 'c', 'd']],
  ["execSync('a $A', { env: { A: '1' } }); spawn(process.execPath, ['-v']);", ['a']],
  ["execSync(command); spawn(`${folder}/a`); execSync('cd a && ' + command); spawn('sh', ['-c', text]);", [null, null, null, 'sh', null]],
])('finds in the calls %j the reads %j', (calls, names) => {
  expect(readsOfJavaScript(`import * as cp from 'node:child_process';\n${calls}`).map(({ name }) => name)).toEqual(names);
});

it.each<[string, (string | null)[]]>([
  ['os.environ["A"], os.environ.get(\'B\'), os.getenv("C", 1), os.environ[name] # os.getenv("D")', ['A', 'B', 'C', null]],
  ["ENV['A'] + ENV.fetch('B')", ['A', 'B']],
  ['os.environ["A"]="1"\nos.environ[name] = os.environ["A"]\nos.environ["B"] == "1"', ['B']],
  ['os.environ["A"] = os.getenv("A", "a")', ['A']],
])('finds in %j the variables %j', (source, names) => {
  expect(readsOfOtherLanguage(source).map(({ name }) => name)).toEqual(names);
});

it.each<[string, (string | null)[]]>([
  ['OWN=1\nB=${B:-b}\nfor I in 1; do echo "$A $OWN $I $RANDOM $lower"; done # $C', ['B', 'A']],
  ["echo '$SINGLE' \\$A \"it's $B\" | awk '{print $NF}' | jq .", ['B', 'awk', 'jq']],
  ['A=1; B=2 a $A >out 2>&1 <in &\nb \\\n  c &>/dev/null', ['a', 'b']],
  ['if ! a; then x="$(b "$A" | c)"; else (cd d && exec e `f`); fi', ['a', 'A', 'b', 'c', 'f', 'e']],
  ['f() { a; }\nfunction g { b; }\nf; g; x=$(f)', ['a', 'b']],
  ['case $1 in\n  a|b) c ;;\n  *) d ;;\nesac', ['c', 'd']],
  ['[[ a && b ]]; ((i < 2)); x=(c d); y=$((i * 2)); command -v e', []],
  ["a <<END\nit's $A\nEND\nb <<'END'\nc $B\nEND\nd", ['A', 'a', 'b', 'd']],
  ["timeout 5 env A=1 bash -ec 'a $A'", ['timeout', 'env', 'bash', 'a']],
  ['"$tool" a; eval b; . ./c; sudo -u d e', [null, null, null, 'sudo', null]],
])('finds in the shell text %j the reads %j', (source, names) => {
  expect(readsOfShell(source).map(({ name }) => name)).toEqual(names);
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

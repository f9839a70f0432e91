// The rules that test/tidy.test.ts applies to each file: layers, restricted globals and the header
// comment. What Biome or tsc can check is left to them. Rules return violations as data, so that tests can check them
// against deliberately bad sources.

import { posix } from 'node:path';
import { importViolation, isPure, layerOf, packageViolation } from './layers.ts';
import { type Import, importsOf, lineAt, maskSource } from './source.ts';

export interface SourceFile {
  /** Relative to the repository, with forward slashes. */
  path: string;
  text: string;
}

export interface Violation {
  path: string;
  line: number;
  rule: string;
  message: string;
}

/** Where the page's sources are. */
const PAGE = 'node/console/page/src/';
const SEEDED_FAST_CHECK = 'test/support/fast-check.ts';

interface Ban {
  pattern: RegExp;
  name: string;
  allowedIn: RegExp;
}

const clockAllowed = /^node\/adapters\/clock\.ts$/;
/** Benchmarks, tests and the two servers time themselves. Measurements of the target use the clock adapter. */
const stopwatchAllowed = /^(node\/adapters\/clock\.ts$|node\/(console|target)\/|tools\/|test\/)/;
const timerAllowed =
  /^(node\/(adapters|runtime|endpoints|protocols\/(dns|http|media|native|tcp)|faults\/types|console|target)\/|tools\/|test\/|bootstrap\/clouds\/)/;
/** The entry points of the node, the worker and the test target, and the watchdog that ends a blocked process. */
const exitAllowed = /^(node\/(main|runtime\/worker\/(worker|code-watchdog))|tools\/target\/main)\.ts$/;
const nowhere = /^$/;
/** Each browser API is confined to one file of the console's page, so that the rest can be tested without a browser. */
const pageBans: readonly Ban[] = (
  [
    ['clock and timers', /\b(performance|requestAnimationFrame|cancelAnimationFrame|setTimeout|setInterval)\b/g, 'browser'],
    ['fetch', /(?<![\w$.])(fetch|XMLHttpRequest)\b/g, 'api'],
    ['WebSocket', /\bnew\s+WebSocket\b/g, 'socket'],
    ['localStorage', /\b(localStorage|sessionStorage)\b/g, 'theme'],
    // Names and logs are untrusted, so all text goes through text nodes.
    [
      'markup from text',
      /\b(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML|srcdoc)\b|\bdocument\s*\.\s*write\b|\beval\s*\(/g,
      '',
    ],
  ] as const
).map(([name, pattern, file]) => ({
  name,
  pattern,
  allowedIn: new RegExp(`^(?!${PAGE})|^${PAGE}state/${file === '' ? '$^' : `${file}\\.ts$`}`),
}));

/** Globals that only certain files may use. Comments and strings are not searched. */
export const bans: readonly Ban[] = [
  { name: 'Date.now', pattern: /\bDate\s*\.\s*now\b|\bnew\s+Date\s*\(\s*\)/g, allowedIn: clockAllowed },
  { name: 'performance.now', pattern: /\bperformance\s*\.\s*(now|timeOrigin)\b/g, allowedIn: stopwatchAllowed },
  { name: 'process.hrtime', pattern: /\bprocess\s*\.\s*(hrtime|uptime)\b/g, allowedIn: stopwatchAllowed },
  { name: 'Math.random', pattern: /\bMath\s*\.\s*random\b/g, allowedIn: nowhere },
  { name: 'process.exit', pattern: /\bprocess\s*\.\s*(exit|abort|reallyExit)\b/g, allowedIn: exitAllowed },
  {
    name: 'destructured process',
    pattern: /\{[^{}]*\b(env|exit|abort|hrtime|uptime)\b[^{}]*\}\s*=\s*(globalThis\s*\.\s*)?process\b(?!\s*\.)/g,
    allowedIn: nowhere,
  },
  {
    name: 'timers',
    pattern:
      /(?<![\w$.]|\bfunction\s)(setTimeout|setInterval|setImmediate)\b(?!\s*\??\s*:)|\bglobalThis\s*\.\s*set(Timeout|Interval|Immediate)\b/g,
    allowedIn: timerAllowed,
  },
];

/** Pure code also may not use promises, the process or the network. */
const pureBan =
  /(?<![\w$.])(Promise|(?:async|await|process|fetch)\b|queueMicrotask|structuredClone\s*\(\s*process|crypto\s*\.)(?![\w$]*\s*\??:)/g;

/** Matches an unconditional `...{`. Conditional spreads such as `...(x && { a })` have parentheses. */
const freshSpread = /\.\.\.\{/g;
/** Matches an import of zod's `z` object as a value. A bundler cannot drop the unused parts of an object. */
const zodObjectImport = /^import (?:z|\{[^}]*(?<!type )\bz\b[^}]*\}) from 'zod'/gm;
const linesWarning = 400;
const needsOpeningComment = /^(node|bootstrap|scenarios|tools)\/.*\.(tsx?|mjs)$/;
const isTypeScript = /\.tsx?$/;
const isCode = /\.(tsx?|mjs|py|sh)$/;
/** The launcher is JavaScript, because it must run on Node versions that cannot strip types. */
const binEntry = 'node/quilt-swarm.mjs';
const machinePath = /(?<![\w.$}~-])\/(work|home\/[a-z]\w*|Users\/[A-Za-z]\w*|root|private\/var|tmp\/quilt)\/[\w.]/;

class Findings {
  readonly list: Violation[] = [];
  readonly file: SourceFile;
  constructor(file: SourceFile) {
    this.file = file;
  }
  add(rule: string, message: string, line: number): void {
    this.list.push({ path: this.file.path, line, rule, message });
  }
  addMatches(rule: string, searched: string, pattern: RegExp, message: (found: string) => string): void {
    for (const match of searched.matchAll(pattern)) this.add(rule, message(match[0].trim()), lineAt(searched, match.index));
  }
}

function checkImports(findings: Findings, imports: readonly Import[]): void {
  const { path, text } = findings.file;
  if (!path.startsWith('test/'))
    findings.addMatches('packages', text, zodObjectImport, () => "write import * as z from 'zod', which allows tree shaking");
  for (const { specifier, line, names } of imports) {
    if (!specifier.startsWith('.')) {
      const violation = packageViolation(path, specifier, names);
      if (violation !== undefined) findings.add('packages', violation, line);
      if (specifier === 'fast-check' && path !== SEEDED_FAST_CHECK)
        findings.add('packages', `import fc from ${SEEDED_FAST_CHECK}, which fixes its seed`, line);
      continue;
    }
    const target = posix.normalize(posix.join(posix.dirname(path), specifier));
    if (path.startsWith('test/')) continue;
    const violation = target.startsWith('test/') ? 'only tests may import from test/' : importViolation(path, target);
    if (violation !== undefined) findings.add('layers', violation, line);
  }
}

function checkNames(findings: Findings, masked: string): void {
  const { path } = findings.file;
  for (const { name, pattern, allowedIn } of [...bans, ...pageBans]) {
    if (!allowedIn.test(path)) findings.addMatches('restricted', masked, pattern, (found) => `${name} is not allowed here: ${found}`);
  }
  if (isPure(path)) findings.addMatches('pure', masked, pureBan, (found) => `pure code may not use ${found}`);
  // TypeScript does not check a spread literal for excess properties, so a misspelled optional key would pass.
  findings.addMatches('spread', masked, freshSpread, () => 'an object literal is spread: write its keys in the outer object');
}

const lineCountOf = (text: string): number => text.split('\n').length - (text.endsWith('\n') ? 1 : 0);

/** Returns the files that may need splitting, longest first. These are warnings, not violations. */
export function longFiles(files: readonly SourceFile[]): string[] {
  return files
    .filter(({ path }) => isCode.test(path))
    .map(({ path, text }) => ({ path, lineCount: lineCountOf(text) }))
    .filter(({ lineCount }) => lineCount > linesWarning)
    .sort((a, b) => b.lineCount - a.lineCount)
    .map(({ path, lineCount }) => `${path}: ${lineCount} lines`);
}

function checkText(findings: Findings): void {
  const { path, text } = findings.file;
  const lines = text.split('\n');
  if (needsOpeningComment.test(path)) {
    const opening = text.replace(/^#!.*\n/, '').trimStart();
    const comment = /^(?:\/\/.*\n?)+|^\/\*[\s\S]*?\*\//.exec(opening)?.[0] ?? '';
    if (comment.length < 40) findings.add('opening', 'start the file with a comment that says what it does', 1);
  }
  findings.addMatches('unfinished', text, /\b(TODO|FIXME|XXX)\b/g, (found) => `${found}: finish the work, or file an issue`);
  lines.forEach((line, index) => {
    const found = machinePath.exec(line);
    if (found !== null) findings.add('machine', `machine-specific absolute path: ${found[0]}`, index + 1);
  });
}

/** Rejects the ways to disable a test that Biome's noSkippedTests misses. */
function checkTests(findings: Findings, masked: string): void {
  if (!findings.file.path.startsWith('test/')) return;
  const pattern = /(?<![\w$.])(?:it|test|describe|suite)(?:\.\w+)*\.(?:skip\.\w+|todo|fails)\b/g;
  findings.addMatches('focus', masked, pattern, (found) => found);
}

/** All violations of one source file, in no particular order. */
export function checkFile(file: SourceFile): Violation[] {
  const findings = new Findings(file);
  const isPlaced = layerOf(file.path) !== undefined || /^(test|scenarios)\//.test(file.path) || file.path === binEntry;
  if (isCode.test(file.path) && !isPlaced) findings.add('layers', 'the file is in no layer of test/support/tidy/layers.ts', 1);
  const isRuleText = file.path.startsWith('test/support/tidy/') || file.path === 'test/tidy.test.ts';
  if (!isRuleText) checkText(findings);
  if (isTypeScript.test(file.path)) {
    const masked = maskSource(file.text);
    checkImports(findings, importsOf(file.text, masked));
    checkNames(findings, masked);
    checkTests(findings, masked);
  } else if (file.path.endsWith('.mjs') && file.path !== binEntry && !file.path.startsWith('test/')) {
    findings.add('language', 'sources are TypeScript; the bin entry is the one exception', 1);
  }
  return findings.list;
}

const topLevelAllowed = new Set(
  [
    ['package.json', 'package-lock.json', 'tsconfig.json', 'README.md', 'LICENSE', 'CHANGELOG.md', 'SECURITY.md'],
    ['node', 'bootstrap', 'scenarios', 'tools', 'test', 'docs'],
    ['.ci', '.github', '.biome.json', '.gitignore', '.gitattributes', '.npmrc'],
  ].flat(),
);

/** Reports top-level entries that are not in the fixed list. */
export function checkTopLevel(entries: readonly string[]): Violation[] {
  const unexpected = entries.filter((entry) => !topLevelAllowed.has(entry));
  return unexpected.map((path) => ({ path, line: 1, rule: 'top', message: 'the top level is fixed' }));
}

/** Download addresses in a lockfile tie it to one machine's registry. */
export function checkLockfile(file: SourceFile): Violation[] {
  const findings = new Findings(file);
  findings.addMatches('lockfile', file.text, /"resolved":/g, (found) => `download address ${found}; install with this repository's .npmrc`);
  return findings.list;
}

export function format(violations: readonly Violation[]): string[] {
  return violations.map(({ path, line, rule, message }) => `${path}:${line} [${rule}] ${message}`).sort();
}

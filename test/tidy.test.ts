// Applies the layer and style rules of test/support/tidy to the whole tree, and checks with deliberately bad sources that
// each rule can fail.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { importCycles, importedPaths } from './support/tidy/cycles.ts';
import { LAYERS } from './support/tidy/layers.ts';
import { checkFile, checkLockfile, checkTopLevel, format, longFiles, type SourceFile } from './support/tidy/rules.ts';
import { importsOf, maskSource } from './support/tidy/source.ts';
import { mutualImports } from './support/tidy/tree.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
/** Generated folders that .gitignore excludes. */
const ignored = new Set(['.git', 'node_modules', 'dist', 'runs', 'coverage', '.quilt', '__pycache__']);
const textFile = /\.(tsx?|mjs|json|ya?ml|md|py|sh|xml|html|css|csv)$|^\.ci\//;

function filesBelow(folder: string): string[] {
  return readdirSync(join(rootPath, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
    if (ignored.has(entry.name) || entry.name.endsWith('.log')) return [];
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

const read = (path: string): SourceFile => ({ path, text: readFileSync(join(rootPath, path), 'utf8') });
const paths = filesBelow('').filter((path) => textFile.test(path) && path !== 'package-lock.json');
const sources = paths.map(read);
const product = sources.filter(({ path }) => /\.tsx?$/.test(path) && !path.startsWith('test/'));

describe('the tree', () => {
  it('includes the files that this test is meant to check', () => {
    expect(paths).toEqual(expect.arrayContaining(['node/main.ts', 'node/base/errors.ts', 'test/tidy.test.ts', '.ci/run']));
  });

  it('follows every rule in every file', () => {
    expect(format(sources.flatMap(checkFile))).toEqual([]);
  });

  it('has few long files, and lists them', ({ annotate }) => {
    const long = longFiles(sources);
    for (const line of long) annotate(line, 'warning');
    expect(long.length).toBeLessThan(paths.length / 20);
  });

  it('imports no source file that is missing', () => {
    const imported = new Set(product.flatMap(importedPaths).filter((path) => /\/[\w.-]+\.tsx?$/.test(path)));
    expect([...imported].filter((path) => !paths.includes(path))).toEqual([]);
  });

  it('has no import cycles outside the simulator and the test target', () => {
    const isExempt = (group: readonly string[]): boolean => /^(tools\/sim|node\/target)\//.test(group[0] ?? '');
    expect(importCycles(product).filter((group) => !isExempt(group))).toEqual([]);
  });

  it('has no two folders that import each other', () => {
    expect(mutualImports(sources.filter(({ path }) => /^(node|bootstrap|tools)\/.*\.tsx?$/.test(path)))).toEqual([]);
  });

  it('has the layers that the architecture page lists, in the same order', () => {
    const section = read('docs/develop/architecture.md').text.split('## Source tree')[1]?.split('\n## ')[0] ?? '';
    expect([...section.matchAll(/^\| \[([\w/.]+)\]/gm)].map(([, layer]) => layer)).toEqual(LAYERS);
  });

  it('has only the expected top-level entries', () => {
    // Git ignores logs and the archive of `npm pack` too.
    const entries = readdirSync(rootPath).filter((entry) => !ignored.has(entry) && !/\.log$|^quilt-swarm-.*\.tgz$/.test(entry));
    expect(format(checkTopLevel(entries))).toEqual([]);
  });

  it('has a lockfile without download addresses', () => {
    expect(format(checkLockfile(read('package-lock.json')))).toEqual([]);
  });
});

const HEADER_COMMENT = '// A header comment that is long enough for the header rule.\n';
const rulesBrokenBy = (path: string, code: string): string[] => [
  ...new Set(checkFile({ path, text: HEADER_COMMENT + code }).map(({ rule }) => rule)),
];

/** [path, source, the rule that must reject it] */
const violating: ReadonlyArray<readonly [string, string, string]> = [
  ['node/core/log.ts', "import { x } from '../adapters/store.ts';", 'layers'],
  ['node/core/log.ts', "import type { X } from '../endpoints/endpoint.ts';", 'layers'],
  ['node/core/log.ts', "export * from '../runtime/loop.ts';", 'layers'],
  ['node/core/log.ts', "import '../runtime/loop.ts';", 'layers'],
  ['node/core/log.ts', "const x = import('../runtime/loop.ts');", 'layers'],
  ['node/scenario/schema.ts', "import { x } from '../adapters/store.ts';", 'layers'],
  ['node/endpoints/http.ts', "import { x } from './websocket.ts';", 'layers'],
  ['node/endpoints/http.ts', "import { x } from '../adapters/clock.ts';", 'layers'],
  ['node/adapters/mesh.ts', "import { x } from '../runtime/loop.ts';", 'layers'],
  ['bootstrap/clouds/aws.ts', "import { x } from './gce.ts';", 'layers'],
  ['node/runtime/loop.ts', "import { x } from '../adapters/store.ts';", 'layers'],
  ['node/runtime/loop.ts', "import { x } from '../cli/run.ts';", 'layers'],
  ['node/runtime/loop.ts', "import { x } from '../../tools/sim.ts';", 'layers'],
  ['node/runtime/loop.ts', "import { x } from '../../test/support/parts.ts';", 'layers'],
  ['node/somewhere.ts', "import { x } from './elsewhere.ts';", 'layers'],
  ['node/core/log.ts', "import { readFileSync } from 'node:fs';", 'packages'],
  ['node/core/log.ts', "import { createHash, randomBytes } from 'node:crypto';", 'packages'],
  ['node/core/log.ts', "import { fetch } from 'undici';", 'packages'],
  ['node/runtime/loop.ts', "import { createLibp2p } from 'libp2p';", 'packages'],
  ['tools/sim.ts', "import { gossipsub } from '@chainsafe/libp2p-gossipsub';", 'packages'],
  ['node/adapters/mesh.ts', "import { Level } from 'level';", 'packages'],
  ['bootstrap/ticket.ts', "import { z } from 'zod';", 'packages'],
  ['node/core/log.ts', "import { type ZodType, z } from 'zod';", 'packages'],
  ['node/core/log.ts', "import z from 'zod';", 'packages'],
  ['node/cli/run.ts', "import pino from 'pino';", 'packages'],
  ['node/core/log.ts', "import { setTimeout as sleep } from 'node:timers/promises';", 'packages'],
  ['node/core/log.ts', 'const x = Date.now();', 'restricted'],
  ['tools/bench/x.ts', 'const x = Date.now();', 'restricted'],
  ['node/cli/run.ts', 'const x = new Date();', 'restricted'],
  ['node/runtime/loop.ts', 'const x = performance\n  .now();', 'restricted'],
  ['node/runtime/loop.ts', 'const x = process.hrtime.bigint();', 'restricted'],
  ['test/unit/x.test.ts', "import fc from 'fast-check';", 'packages'],
  ['test/unit/x.test.ts', 'const x = Math.random();', 'restricted'],
  ['node/cli/run.ts', 'const { env } = process;', 'restricted'],
  ['node/cli/run.ts', 'process.exit(1);', 'restricted'],
  ['node/cli/run.ts', 'const x = `${Math.random()}`;', 'restricted'],
  ['node/cli/run.ts', 'setTimeout(() => {}, 1);', 'restricted'],
  ['node/core/log.ts', 'const schedule = setInterval;', 'restricted'],
  ['node/core/log.ts', 'export async function f() {}', 'pure'],
  ['node/core/log.ts', 'const x = Promise.resolve();', 'pure'],
  ['node/protocols/sip/codec/parse.ts', 'const x = process.pid;', 'pure'],
  ['node/core/log.ts', 'const x = { a, ...{ b, c } };', 'spread'],
  ['node/console/page/src/app.tsx', "const x = <Ask {...{ title: 'x' }} />;", 'spread'],
  ['node/results/measure/x.ts', "import { x } from '../storage/artifacts/uploader.ts';", 'layers'],
  ['node/results/judge/x.ts', "import { x } from '../explain/findings.ts';", 'layers'],
  ['node/results/other/x.ts', "import { x } from '../schemas/summary.ts';", 'layers'],
  ['node/core/log.ts', '// TODO: later', 'unfinished'],
  ['scenarios/demo.yaml', 'data: /home/somebody/rows.csv', 'machine'],
  ['test/unit/x.test.ts', "it.todo('x');", 'focus'],
  ['test/unit/x.test.ts', "describe.skip.each([1])('x', () => {});", 'focus'],
  ['tools/build.mjs', 'export const x = 1;', 'language'],
  ['node/console/page/src/app.tsx', "fetch('/api/v1/session');", 'restricted'],
  ['node/console/page/src/app.tsx', 'setTimeout(() => {}, 1);', 'restricted'],
  ['node/console/page/src/chart.tsx', 'const x = performance.now();', 'restricted'],
  ['node/console/page/src/app.tsx', 'const x = <p dangerouslySetInnerHTML={{ __html: y }} />;', 'restricted'],
  ['node/console/page/src/state/api.ts', 'place.innerHTML = text;', 'restricted'],
  ['node/console/page/src/text.ts', "import { x } from '../../server/app.ts';", 'layers'],
];

/** [path, source that follows the rules but resembles a violation] */
const allowed: ReadonlyArray<readonly [string, string]> = [
  ['node/core/log.ts', "import { x } from './claims.ts';\nimport { createHash } from 'node:crypto';\nimport * as z from 'zod';"],
  ['node/core/log.ts', "import type { z } from 'zod';\nimport { type z, ZodError } from 'zod';"],
  ['test/unit/x.test.ts', "import { z } from 'zod';"],
  ['node/core/log.ts', '// Date.now() is banned here, and so is Math.random()\n/* process.exit */'],
  ['node/core/log.ts', "const x = 'setTimeout(console.log, Date.now())';\nconst y = /console.log(Date.now)/;"],
  ['node/core/log.ts', 'const x = `an enum Color { and process.env.X }`;'],
  ['node/core/log.ts', 'const half = total / 2; const x = "a"; const other = total / 4;'],
  ['node/core/log.ts', 'interface Timers { setTimeout: number }\nconst x = timers.setTimeout(1);'],
  ['node/core/log.ts', 'const x = { ...(a && { b }), ...(c ? { d } : {}), ...e };'],
  ['node/adapters/keyboard.ts', 'const { stdin } = process;'],
  [
    'node/endpoints/http.ts',
    "import type { Endpoint } from '../api/endpoint.ts';\nimport { x } from '../core/rng.ts';\nsetTimeout(() => {}, 1);",
  ],
  ['node/endpoints/rtp/index.ts', "import { x } from './pacing.ts';\nimport { y } from '../rtp-helper.ts';"],
  ['node/adapters/mesh.ts', "import { createLibp2p } from 'libp2p';\nimport { x } from './mesh-relay.ts';"],
  ['node/runtime/worker/worker.ts', "import { x } from '../../adapters/clock.ts';\nprocess.exit(0);"],
  ['node/cli/run.ts', "import manifest from '../../package.json' with { type: 'json' };\nprocess.exitCode = 1;"],
  ['node/cli/run.ts', 'const x = new Date(nowMs);'],
  ['tools/bench/http-rate.ts', 'const startMs = performance.now();\nconsole.log(startMs);'],
  ['node/console/page/src/state/api.ts', "const x = fetch('/api/v1/session');"],
  ['node/console/page/src/state/browser.ts', 'setTimeout(() => {}, 1);\nconst x = performance.now();'],
  [
    'node/console/page/src/app.tsx',
    "import type { LiveState } from '../../protocol.ts';\nimport { render } from 'preact';\nimport '../style.css';",
  ],
  ['test/unit/x.test.ts', "import { x } from '../../node/adapters/mesh.ts';\nit.skipIf(sipp.isMissing)('x', () => {});"],
];

/** Rows with a title short enough to read in a report. */
const titled = (rows: ReadonlyArray<readonly [string, string, string?]>) =>
  rows.map(([path, code, rule]) => ({ path, code, rule, title: code.replaceAll('\n', ' ').slice(0, 60) }));

describe('the rules', () => {
  it.each(titled(violating))('reject in $path: $title', ({ path, code, rule }) => {
    expect(rulesBrokenBy(path, code)).toContain(rule);
  });

  it.each(titled(allowed))('accept in $path: $title', ({ path, code }) => {
    expect(format(checkFile({ path, text: HEADER_COMMENT + code }))).toEqual([]);
  });

  it('require a header comment', () => {
    expect(checkFile({ path: 'node/core/log.ts', text: 'export const x = 1;\n' })).toMatchObject([{ rule: 'opening', line: 1 }]);
  });

  it('reject download addresses in the lockfile and unknown top-level entries', () => {
    expect(checkLockfile({ path: 'package-lock.json', text: '{\n"resolved": "somewhere"\n}' })).toMatchObject([{ line: 2 }]);
    expect(checkTopLevel(['node', 'src', '.ci'])).toMatchObject([{ path: 'src' }]);
  });

  it('report the line', () => {
    const text = `${HEADER_COMMENT}\nconst x = \`\n\${Date.now()}\n\`;\n`;
    expect(format(checkFile({ path: 'node/cli/run.ts', text }))).toEqual([
      'node/cli/run.ts:4 [restricted] Date.now is not allowed here: Date.now',
    ]);
  });
});

it('finds import cycles of any length', () => {
  const file = (path: string, ...imported: string[]): SourceFile => ({
    path,
    text: imported.map((each) => `import type { X } from '${each}';\n`).join(''),
  });
  const files = [
    file('a/1.ts', '../b/2.ts'),
    file('b/2.ts', './3.ts', 'zod'),
    file('b/3.ts', '../a/1.ts'),
    file('b/4.ts', './3.ts'),
    file('c.ts', './c.ts'),
  ];
  expect(mutualImports([file('n/a/1.ts', '../b/c/2.ts', '../0.ts'), file('n/b/3.ts', '../a/4.ts'), file('n/0.ts', './a/1.ts')])).toEqual([
    'n/a and n/b',
  ]);
  expect(importCycles(files)).toEqual([['a/1.ts', 'b/2.ts', 'b/3.ts']]);
});

describe('reading a source', () => {
  it('blanks comments and quoted text and keeps every offset', () => {
    const text = "a('//'); // 'b'\nc = d / e / f; /* g\n*/ h(/[/'\"]/g, `i${j({ k: `l${m}` })}n`);";
    const masked = maskSource(text);
    expect(masked).toBe("a('  ');       \nc = d / e / f;     \n   h(/      g, ` ${j({ k: ` ${m}` })} `);");
    expect(masked.length).toBe(text.length);
  });

  it('finds imports of every form with their line', () => {
    const text =
      "import a, { b as c, type D } from './a.ts';\nimport type { E } from './e.ts';\nexport { f } from './f.ts';\nimport './g.ts';\nawait import('./h.ts');\n// import './not.ts'\n";
    const found = importsOf(text, maskSource(text)).map(({ specifier, line }) => [specifier, line]);
    expect(found).toEqual([
      ['./a.ts', 1],
      ['./e.ts', 2],
      ['./f.ts', 3],
      ['./g.ts', 4],
      ['./h.ts', 5],
    ]);
  });
});

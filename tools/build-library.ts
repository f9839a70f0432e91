// Builds the modules that other projects import (package.json: exports) and their declarations into dist/library. The
// declarations must type-check with nothing installed but this package and @types/node, so the build fails if one
// refers to another package.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'esbuild';
import * as z from 'zod';
import { summarySchema } from '../node/results/schemas/summary.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));

const LIBRARY_ENTRIES = {
  index: 'node/library/index.ts',
  compliance: 'node/library/compliance.ts',
  mediasoup: 'node/api/mediasoup.ts',
  plugin: 'node/api/plugin.ts',
  script: 'node/endpoints/script/public.ts',
} as const;

/** Its types are inferred by zod, so its declaration is generated from the schema instead. */
const SUMMARY_TYPES = 'node/results/schemas/summary-types.ts';

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** Covers the forms that zod generates for results. */
function typeText(schema: JsonSchema | boolean | undefined): string {
  if (typeof schema !== 'object') return 'unknown';
  if (schema.$ref !== undefined) return posix.basename(schema.$ref);
  const literals = 'const' in schema ? [schema.const] : schema.enum;
  if (literals !== undefined) return literals.map((value) => JSON.stringify(value)).join(' | ');
  const options = schema.anyOf ?? schema.oneOf ?? (Array.isArray(schema.type) ? schema.type.map((type) => ({ ...schema, type })) : null);
  if (options !== null) return options.map(typeText).join(' | ');
  if (schema.prefixItems !== undefined) return `readonly [${schema.prefixItems.map(typeText).join(', ')}]`;
  if (schema.type === 'array') return `ReadonlyArray<${typeText(schema.items as JsonSchema)}>`;
  if (schema.type !== 'object') return schema.type === 'integer' ? 'number' : String(schema.type ?? 'unknown');
  if (schema.properties === undefined) return `{ readonly [key: string]: ${typeText(schema.additionalProperties)} }`;
  const fields = Object.entries(schema.properties).map(([name, field]) => {
    const { description } = field as JsonSchema;
    const comment = description === undefined ? '' : `/** ${description.replaceAll('*/', '* /')} */\n`;
    return `${comment}readonly ${JSON.stringify(name)}${schema.required?.includes(name) ? '' : '?'}: ${typeText(field)};\n`;
  });
  return `{\n${fields.join('')}}`;
}

function summaryDeclaration(): string {
  const schema = z.toJSONSchema(summarySchema, { unrepresentable: 'any' });
  const shared = Object.entries(schema.$defs ?? {}).map(([name, inner]) => `type ${name} = ${typeText(inner)};\n`);
  return `${shared.join('')}export type Summary = ${typeText(schema)};\nexport {};\n`;
}

/** Returns the declarations of the entries and of everything that they import, by the path of the source. */
function libraryDeclarations(): Map<string, string> {
  const outDir = mkdtempSync(join(tmpdir(), 'quilt-types-'));
  try {
    const flags = ['--ignoreConfig', '--declaration', '--emitDeclarationOnly', '--noCheck', '--strict', '--allowImportingTsExtensions'];
    const settings = ['--target', 'es2024', '--module', 'nodenext', '--types', 'node', '--rootDir', '.', '--outDir', outDir];
    const tsc = join(rootPath, 'node_modules', 'typescript', 'bin', 'tsc');
    // The exit code is ignored, because tsc also emits for internal files, whose inferred types need not have names.
    const { stdout, stderr } = spawnSync(process.execPath, [tsc, ...flags, ...settings, ...Object.values(LIBRARY_ENTRIES)], {
      cwd: rootPath,
      encoding: 'utf8',
    });
    const declarations = new Map([[SUMMARY_TYPES, summaryDeclaration()]]);
    const sources = new Set<string>(Object.values(LIBRARY_ENTRIES));
    for (const source of sources) {
      if (declarations.has(source)) continue;
      const path = join(outDir, source.replace(/\.ts$/, '.d.ts'));
      if (!existsSync(path) || stdout.includes(source)) throw new Error(`tsc cannot declare ${source}:\n${stdout}${stderr}`);
      const emitted = readFileSync(path, 'utf8');
      const text = emitted.replace(/(?<=^(?:import|export|\}).* from |import\()(['"])(.*?)\1/gm, (quoted, _, specifier: string) => {
        if (specifier.startsWith('node:')) return quoted;
        if (!specifier.startsWith('.')) throw new Error(`the public types in ${source} refer to the package ${specifier}`);
        sources.add(posix.join(posix.dirname(source), specifier));
        return `'${specifier.replace(/\.ts$/, '.js')}'`;
      });
      declarations.set(source, text);
    }
    return declarations;
  } finally {
    rmSync(outDir, { recursive: true, force: true });
  }
}

export async function buildLibrary(folder: string, plugins: Plugin[]): Promise<void> {
  await build({
    absWorkingDir: rootPath,
    entryPoints: LIBRARY_ENTRIES,
    outdir: folder,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    chunkNames: 'part-[hash]',
    platform: 'node',
    format: 'esm',
    target: 'node26',
    // CommonJS packages need `require`, which must not become a global in the user's process.
    banner: { js: "import { createRequire as libraryRequire } from 'node:module'; const require = libraryRequire(import.meta.url);" },
    plugins,
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 1000,
    legalComments: 'linked',
    logLevel: 'warning',
  });
  for (const [source, text] of libraryDeclarations()) {
    const path = join(folder, 'types', source.replace(/^node\//, '').replace(/\.ts$/, '.d.ts'));
    mkdirSync(dirname(path), { recursive: true });
    // TypeScript loads the installed type packages only on request.
    writeFileSync(path, text.includes("'node:") ? `/// <reference types="node" />\n${text}` : text);
  }
}

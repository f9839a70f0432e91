// Finds the tests of a file or folder. Those of a source folder are in its mirror under test/unit, or import from it,
// directly or through test helpers. A source file also gets the tests that import one of its direct importers. Following
// every import instead would select nearly all tests for any change.

import { globSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';

/** Imports, and the files that a test reads or starts through `new URL`. */
const RELATIVE_PATH = /'(\.\.?\/[\w./-]*\.\w[\w/]*)'/g;
/** Tests name the pages of the manual by their path in the repository. */
const PAGE_PATH = /'(\w[\w./-]*\.md)'/g;
const MANUAL_TESTS = ['test/smoke/docs.test.ts', 'test/smoke/reference.test.ts'];
/** It applies to every file of the repository. */
export const TIDY_TEST = 'test/tidy.test.ts';
/** The code, and the files that configure all of it. */
const AFFECTS_CODE = /^(\.|node|bootstrap|scenarios|tools|test|(package|package-lock|tsconfig)\.json)(\/|$)/;

const isTest = (path: string): boolean => path.endsWith('.test.ts');
const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

type Imports = ReadonlyMap<string, readonly string[]>;

function readImports(rootPath: string, pattern: string): Imports {
  const imports = new Map<string, readonly string[]>();
  for (const path of globSync(pattern, { cwd: rootPath })) {
    const text = readFileSync(join(rootPath, path), 'utf8');
    const files = text.matchAll(RELATIVE_PATH).map(([, specifier = '']) => join(dirname(path), specifier));
    const pages = text.matchAll(PAGE_PATH).map(([, page = '']) => page);
    imports.set(path, [...files, ...pages]);
  }
  return imports;
}

/** All paths are relative to the repository. */
export class TestIndex {
  readonly #rootPath: string;
  /** What each test and test helper imports or reads. */
  readonly #imports: Imports;
  #sourceImports: Imports | undefined;

  constructor(rootPath: string) {
    this.#rootPath = rootPath;
    this.#imports = readImports(rootPath, 'test/**/*.ts');
  }

  #importersOf(path: string): string[] {
    this.#sourceImports ??= readImports(this.#rootPath, '{node,bootstrap,tools}/**/*.{ts,tsx}');
    return [...this.#sourceImports].filter(([, imported]) => imported.includes(path)).map(([importer]) => importer);
  }

  /** Returns the tests that are in one of these files or folders, or import from them. */
  #testsUsing(...places: string[]): string[] {
    const reached = new Set(places);
    for (const place of reached) {
      for (const [path, imported] of this.#imports) {
        if (isWithin(path, place) || (!isTest(place) && imported.some((each) => isWithin(each, place)))) reached.add(path);
      }
    }
    return [...reached].filter((path) => isTest(path) && this.#imports.has(path));
  }

  /** A folder without tests of its own gets those of its parent, and the root gets all. */
  #testsOfFolder(folder: string): string[] {
    if (folder === '.') return this.#testsUsing('test');
    const mirror = join('test/unit', folder.replace(/^node(\/|$)/, ''));
    const tests = this.#testsUsing(folder, mirror);
    return tests.length > 0 ? tests : this.#testsOfFolder(dirname(folder));
  }

  /** `path` may have been deleted. A source file gets the tests of its folder, which often reach it only through its neighbors. */
  testsOf(path: string): string[] {
    if (isWithin(path, 'docs') || /^[^/]+\.md$/.test(path)) return [...MANUAL_TESTS, ...this.#testsUsing(path)];
    if (!AFFECTS_CODE.test(path)) return [TIDY_TEST, ...this.#testsUsing(path)];
    const ownTests = isWithin(path, 'test') ? this.#testsUsing(path) : [];
    if (ownTests.length > 0 || isTest(path)) return ownTests;
    const isFolder = statSync(join(this.#rootPath, path), { throwIfNoEntry: false })?.isDirectory() === true;
    if (isFolder) return this.#testsOfFolder(path);
    return [...this.#testsOfFolder(dirname(path)), ...this.#testsUsing(...this.#importersOf(path))];
  }
}

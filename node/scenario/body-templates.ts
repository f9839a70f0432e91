// Reads the body files that have `template: true` into the scenario, before its references are resolved. From then on, a
// JSON file is a `json` body and any other file a `text` body, so they have the same placeholders, validation, escaping,
// secrets and plan hash as a body that is written inline.

import { basename, dirname, join } from 'node:path';
import { declaredXmlEncoding, decodeText, XML_ENCODING } from '../base/decode-text.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { exactNumber } from '../base/exact-number.ts';
import type { ScenarioFinding } from '../base/yaml/schema-problems.ts';
import { namesIn, type Scalar, SOLE_REFERENCE, substituteKnown } from '../plan/substitute.ts';
import { escapeReferences, REFERENCE } from '../plan/template.ts';
import { mediaTypeOf } from '../protocols/http/request-body.ts';
import type { EndpointKind, ScenarioFiles } from './endpoint-kind.ts';
import { type FileSender, mapEntries, mapFileSenders } from './request-tree.ts';
import { isMapping, type KeyPath, type Mapping } from './validate/schema.ts';

/** Every worker parses a template, and every request makes a copy of it. */
export const TEMPLATE_BYTES_MAX = 4 * 1024 * 1024;

/** Returns the line of the first placeholder with this name, or else of the first occurrence of this text. */
export function lineOfReference(text: string, reference: string): number {
  const index = text.matchAll(REFERENCE).find(([, , name]) => name === reference)?.index ?? text.indexOf(reference);
  return text.slice(0, Math.max(0, index)).split(/\r\n?|\n/).length;
}

const STRING_OR_PLACEHOLDER = /"[^"\\]*(?:\\.[^"\\]*)*"|\$\{[^{}"]*\}/g;

/** A placeholder outside a string stands for a JSON value, as in `"count": ${data.count}`. Variables have their own type. */
function quotePlaceholder(token: string): string {
  if (token.startsWith('"')) return token;
  const name = SOLE_REFERENCE.exec(token)?.[1];
  return name === undefined || name.startsWith('vars.') ? `"${token}"` : `"\${${name} | json}"`;
}

function keepNumberText(_key: string, value: unknown, { source = '' }: { readonly source?: string } = {}): unknown {
  return typeof value === 'number' && String(value) !== source ? exactNumber(source) : value;
}

function parseJsonTemplate(text: string): Result<unknown> {
  try {
    return ok(JSON.parse(text.replace(STRING_OR_PLACEHOLDER, quotePlaceholder), keepNumberText));
  } catch (error) {
    // The parser's message can quote a secret.
    const line = /\(line (\d+) column \d+\)$/.exec((error as Error).message)?.[1];
    const hint = 'correct it, or give it another extension than .json to send it as text';
    return fail({ code: 'QUILT_BODY_TEMPLATE', message: 'is not valid JSON', hint, ...(line !== undefined && { line: Number(line) }) });
  }
}

export class BodyTemplates {
  readonly findings: ScenarioFinding[] = [];
  readonly #files: ScenarioFiles;
  readonly #known: ReadonlyMap<string, Scalar>;
  readonly #folder: string;
  /** Each file, with the path of the body that it has become. */
  readonly #inlined: { readonly path: KeyPath; readonly file: string; readonly text: string }[] = [];

  /** `known` holds the variables, which a file's path may use. */
  constructor(scenarioFile: string, files: ScenarioFiles, known: ReadonlyMap<string, Scalar>) {
    this.#folder = dirname(scenarioFile);
    this.#files = files;
    this.#known = known;
  }

  /** Returns a copy of the scenario as written, with the bodies. The options of a plug-in are left alone. */
  inlineInto(root: Mapping, kinds: readonly EndpointKind[]): Mapping {
    const inCalls = (calls: unknown, path: KeyPath): unknown => mapFileSenders(calls, path, (...found) => this.#inline(...found));
    const inEach = (section: unknown, replace: (value: unknown, key: string) => unknown): unknown =>
      isMapping(section) ? mapEntries(section, replace) : section;
    const isBuiltIn = (owner: unknown): boolean => isMapping(owner) && kinds.some(({ type }) => type === owner.type);
    const inBehavior = (behavior: unknown, path: KeyPath): unknown =>
      inEach(inCalls(behavior, path), (value, key) =>
        key === 'clients' ? inEach(value, (client, name) => (isBuiltIn(client) ? inCalls(client, [...path, key, name]) : client)) : value,
      );
    const inGroup = (group: unknown, name: string): unknown =>
      inEach(group, (value, key) => (isBuiltIn(group) && /^behaviou?r$/.test(key) ? inBehavior(value, ['groups', name, key]) : value));
    return mapEntries(root, (section, name) => {
      if (name === 'setup' || name === 'teardown') return inCalls(section, [name]);
      if (name === 'meetings') return inEach(section, (calls, key) => inCalls(calls, [name, key]));
      return name === 'groups' ? inEach(section, inGroup) : section;
    });
  }

  /** Moves a finding about an inlined body to its line in the file. */
  locate(finding: ScenarioFinding): ScenarioFinding {
    const source = this.#inlined.find(({ path }) => path.every((key, at) => finding.path[at] === key));
    if (source === undefined) return finding;
    return { ...finding, position: this.#positionIn(source.file, lineOfReference(source.text, finding.reference ?? '')) };
  }

  #positionIn(file: string, line: number): NonNullable<ScenarioFinding['position']> {
    return { file: join(this.#folder, file), line, column: 1 };
  }

  #inline(sender: FileSender, path: KeyPath, isPart: boolean): Mapping {
    const { file: writtenFile, template, ...others } = sender;
    if (template !== true) return sender;
    const file = String(substituteKnown(writtenFile, this.#known));
    const read = this.#read(file, sender, path, isPart);
    for (const { code, message, hint, line } of read.ok ? [] : read.problems) {
      const place =
        line === undefined
          ? { message: message.includes(file) ? message : `${file} ${message}` }
          : { message, position: this.#positionIn(file, line) };
      this.findings.push({ path: [...path, 'file'], part: 'value', code, ...place, ...(hint !== undefined && { hint }) });
    }
    const body = read.ok ? read.value : { text: '' };
    if (isPart) return { name: escapeReferences(basename(file)), type: mediaTypeOf(file), ...others, ...body };
    const { json: _json, text: _text, ...request } = sender;
    return { ...request, ...body };
  }

  #read(file: string, sender: FileSender, path: KeyPath, isPart: boolean): Result<Mapping> {
    const refuse = (message: string, hint: string) => fail({ code: 'QUILT_BODY_TEMPLATE', message, hint });
    if ('json' in sender || 'text' in sender) return refuse('cannot be sent together with json or text', 'keep only one body');
    if (namesIn(file).length > 0)
      return refuse('is chosen during the run, so it cannot be a template', 'write a request for each file, and choose among them with if');
    const bytes = this.#files.read(file);
    if (!bytes.ok) return bytes;
    if (bytes.value.length > TEMPLATE_BYTES_MAX)
      return refuse(`exceeds the limit of ${TEMPLATE_BYTES_MAX >> 20} MiB for a template`, 'shorten it, or remove template');
    const decoded = decodeText(bytes.value, { encoding: declaredXmlEncoding(bytes.value) });
    if (!decoded.ok) return decoded;
    const text = decoded.value;
    const isJson = mediaTypeOf(file) === 'application/json';
    this.#inlined.push({ path: [...path, isJson ? 'json' : 'text'], file, text });
    // A part is always sent as UTF-8.
    if (!isJson) return ok({ text: isPart ? text.replace(XML_ENCODING, 'UTF-8') : text });
    const json = parseJsonTemplate(text);
    return json.ok ? ok({ json: json.value }) : json;
  }
}

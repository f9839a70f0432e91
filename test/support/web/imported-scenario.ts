// Shows what an imported scenario would send: parses it with the regular scenario parser and renders its requests with
// the HTTP client. The test supplies the captured values.

import { ok } from '../../../node/base/errors.ts';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { compileJourney } from '../../../node/endpoints/http/compile.ts';
import type { HttpOptions } from '../../../node/endpoints/http/options.ts';
import { listCompiledRequests } from '../../../node/endpoints/http/program.ts';
import type { ValidScenario } from '../../../node/plan/scenario-types.ts';
import { valuesFor } from '../../../node/plan/substitute.ts';
import { renderRequest } from '../../../node/protocols/http/render.ts';
import type { HttpRequest } from '../../../node/protocols/http/types.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { importScenario } from '../../../node/scenario/import/import-scenario.ts';
import type { ImportedScenario, ImportOptions, ImportSource } from '../../../node/scenario/import/importer.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { createStatistics } from '../../../node/stats/stats.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];

export interface ParsedImport extends ImportedScenario {
  readonly scenario: ValidScenario;
  readonly options: HttpOptions;
}

export function imported(text: string, { name = 'source.txt', ...rest }: Partial<ImportSource> & ImportOptions = {}): ParsedImport {
  const result = importScenario({ name, text, ...rest }, rest);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  // Every file and command exists. Files other than CSV contain the source text.
  const files = {
    read: (path: string) => ok(Buffer.from(path.endsWith('.csv') ? 'SEQUENTIAL\nann;one\n' : text)),
    fileExists: () => true,
    commandExists: () => true,
  };
  const parsed = parseScenario(result.value.text, 'imported.yaml', { endpointTypes, files, variables: result.value.secrets ?? {} });
  if (!parsed.ok) throw new Error(`${renderProblems(parsed.problems)}\n${result.value.text}`);
  return { ...result.value, scenario: parsed.value, options: parsed.value.groups[0]?.behavior as HttpOptions };
}

export interface RenderedImportRequest extends Omit<HttpRequest, 'headers' | 'body'> {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
}

/** Renders the requests. `captured` holds the values that responses would have provided. */
export function requestsOf(
  { options, scenario }: ParsedImport,
  captured: Readonly<Record<string, string>> = {},
): readonly RenderedImportRequest[] {
  const journeys = compileJourney(options, createStatistics(), () => Buffer.from('a file'));
  const session = { groupIndex: 0, endpointIndex: 0, sessionIndex: 0, meetingIndex: -1, dataRow: -1 };
  const values = valuesFor(session as never, scenario, null);
  const named = Object.fromEntries(Object.entries(captured).map(([name, value]) => [`captured.${name}`, value]));
  return listCompiledRequests(journeys.program).map((call) => {
    const request = renderRequest(call, values, named);
    if (typeof request === 'string') throw new Error(request);
    const headers: Record<string, string> = {};
    for (let index = 0; index < request.headers.length; index += 2)
      headers[request.headers[index] as string] = request.headers[index + 1] as string;
    const { body } = request;
    return { ...request, headers, body: body === undefined ? undefined : [body].flat().join('') };
  });
}

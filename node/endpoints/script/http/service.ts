// The HTTP state that the users of a group share: the transport, the defaults of requests, and the routes.

import type { EndpointContext } from '../../../api/endpoint.ts';
import { compileTemplate, missingNames, type Template } from '../../../plan/template.ts';
import { absoluteUrl } from '../../../protocols/http/compile-request.ts';
import type { HeaderSpellings } from '../../../protocols/http/header-spellings.ts';
import { createRequestMetrics, createSocketMetrics } from '../../../protocols/http/metrics.ts';
import { RecentMaxLatency } from '../../../protocols/http/recent-max-latency.ts';
import { ResponseDescriptions } from '../../../protocols/http/request-error.ts';
import { connectionSettingsOf } from '../../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport, type HttpTransport } from '../../../protocols/http/transport/transport.ts';
import type { Recorder } from '../../../stats/stats-types.ts';
import type { ScriptGroup } from '../group.ts';
import { Routes } from '../routes.ts';

const createRoute = (recorder: Recorder, name: string, method: string, followsRedirects: boolean) => ({
  name,
  recorder,
  metrics: createRequestMetrics(recorder, name, method, followsRedirects),
  recentMaxLatency: new RecentMaxLatency(),
  /** The longest recent wait for an event of a stream. */
  longestWait: new RecentMaxLatency(),
  descriptions: new ResponseDescriptions(),
});
export type HttpRoute = Readonly<ReturnType<typeof createRoute>>;

/** `values` are read only if the template needs them, because a session creates them on first use. */
function render(template: Template, context: EndpointContext): string {
  const text = template.constant ?? template.render(context.values, {});
  if (text === undefined) throw new TypeError(`no value for ${missingNames(template, context.values, {}).join(', ')}`);
  return text;
}

export class HttpService {
  readonly transport: HttpTransport;
  readonly routes: Routes<HttpRoute>;
  readonly spellings: HeaderSpellings | undefined;
  readonly #baseUrl: Template | undefined;
  /** The default of `baseUrl`. */
  #firstTarget: string | undefined;
  readonly #headers: readonly (readonly [string, Template])[];
  /** Alternating names and values, if none depends on the user. */
  readonly #constantFields: readonly string[] | undefined;

  constructor(group: ScriptGroup) {
    const { options, recorder, clock, admitTarget, trace } = group.context;
    const { connections, connectionsMax, keepAlive, timeout: timeoutMs } = options;
    if (options.proxy !== undefined) admitTarget(options.proxy);
    const link = connectionSettingsOf(group.context, options);
    const metrics = createSocketMetrics(recorder);
    this.transport = createHttpTransport({ clock, admitTarget, connections, connectionsMax, keepAlive, link, timeoutMs, metrics, trace });
    this.routes = new Routes(group, (tagged, name, method) => createRoute(tagged, name, method, options.redirects > 0));
    const headers = { 'user-agent': 'quilt-swarm', ...options.headers, ...(!keepAlive && { connection: 'close' }) };
    this.spellings = link.spellings;
    this.#baseUrl = options.baseUrl === undefined ? undefined : compileTemplate(options.baseUrl);
    this.#headers = [...new Map(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), compileTemplate(value)]))];
    const fields = this.#headers.flatMap(([name, { constant }]) => [name, constant]);
    this.#constantFields = fields.includes(undefined) ? undefined : (fields as string[]);
  }

  urlFor(context: EndpointContext, url: string): string {
    if (!url.startsWith('/')) return url;
    if (this.#baseUrl !== undefined) return absoluteUrl(render(this.#baseUrl, context), url);
    this.#firstTarget ??= Object.entries(context.values).find(
      ([name, value]) => name.startsWith('targets.') && /^https?:/.test(value),
    )?.[1];
    return absoluteUrl(this.#firstTarget, url);
  }

  fieldsFor(context: EndpointContext): readonly string[] {
    return this.#constantFields ?? this.#headers.flatMap(([name, template]) => [name, render(template, context)]);
  }

  flush(): void {
    this.transport.countBytes();
  }

  close(): Promise<void> {
    return this.transport.close();
  }
}

export const createHttpService = (group: ScriptGroup): HttpService => new HttpService(group);

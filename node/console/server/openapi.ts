// Generates the OpenAPI 3.1 document from the route table. Request schemas are strict, as they are validated; response
// schemas allow additional fields, which version 1 may still add. `info.version` is the API version, not the program
// version.

import * as z from 'zod';
import { responseSchemas } from '../../results/schemas/builders.ts';
import { allowAdditionalProperties, compactNullables, type Json, removeSafeIntegerLimits } from '../../results/schemas/json-schema.ts';
import { CONSOLE_PROTOCOL } from '../protocol.ts';
import { liveMessageSchema } from '../schemas/live.ts';
import { apiErrorSchema, ERROR_STATUSES, type ErrorStatus } from '../schemas/problems.ts';
import { requestSchemas } from '../schemas/request.ts';
import type { ApiRoute } from './route.ts';
import { SESSION_COOKIE } from './visitor.ts';

const DESCRIPTION = `The API behind the console page, also available to scripts. See docs/operate/console-api.md for examples.

Scripts authenticate with a token (quilt-swarm console --token or --operator-token) in the header Authorization: Bearer. Browsers use a session cookie, and their modifying requests must come from the page's own origin.

The WebSocket /api/v1/live sends LiveMessage as JSON text: the state once per second, timeline updates, and the report at the end of the run. It accepts no messages.

Version 1 allows only additions: routes, response fields, error codes and optional request fields. Clients must ignore anything that they do not know. Removals and changes of meaning require version 2.`;

const uri = (id: string): string => `#/components/schemas/${id}`;

function componentsOf(registry: typeof responseSchemas, io: 'input' | 'output'): Record<string, Json> {
  const { schemas } = z.toJSONSchema(registry, {
    io,
    uri,
    override({ jsonSchema }) {
      removeSafeIntegerLimits(jsonSchema as Json);
      if (io === 'output') allowAdditionalProperties(jsonSchema as Json);
    },
  });
  return Object.fromEntries(
    Object.entries(schemas).map(([id, { $schema: _dialect, $id: _id, ...schema }]) => [id, compactNullables(schema) as Json] as const),
  );
}

const refOf = (schema: z.ZodType): Json => {
  const id = responseSchemas.get(schema)?.id ?? requestSchemas.get(schema)?.id;
  if (id === undefined) throw new Error('an API schema has no name: register it with named() or namedRequest()');
  return { $ref: uri(id) };
};

/** Converts the fields of a path or query schema to OpenAPI parameters. */
function parametersOf(schema: z.ZodType | undefined, location: 'path' | 'query'): Json[] {
  if (schema === undefined) return [];
  const { properties = {}, required = [] } = z.toJSONSchema(schema, {
    io: 'input',
    override: ({ jsonSchema }) => removeSafeIntegerLimits(jsonSchema as Json),
  });
  return Object.entries(properties).map(([name, field]) => {
    const { description, ...rest } = field as Json;
    return { name, in: location, required: location === 'path' || required.includes(name), description, schema: rest };
  });
}

/** Returns all error statuses that a route can return. */
export function errorStatusesOf({ role, params, query, body, errorStatuses = [], perMinuteMax }: ApiRoute): ErrorStatus[] {
  const hasInput = [params, query, body].some((schema) => schema !== undefined);
  const statuses: ErrorStatus[] = [
    ...errorStatuses,
    403,
    500,
    ...(hasInput ? ([400] as const) : []),
    ...(body === undefined ? [] : ([413, 415] as const)),
    ...(role === 'anonymous' ? [] : ([401] as const)),
    ...(perMinuteMax === undefined ? [] : ([429] as const)),
  ];
  return [...new Set(statuses)].sort((a, b) => a - b);
}

const ROLE_DESCRIPTIONS = {
  anonymous: 'Requires no authentication.',
  reader: 'Requires a session or token, which may be read-only.',
  operator: 'Requires an operator session or token.',
} as const;

function operationOf(apiRoute: ApiRoute): Json {
  const { method, path, role, summary, params, query, body, answers, media = 'application/json' } = apiRoute;
  const parameters = [...parametersOf(params, 'path'), ...parametersOf(query, 'query')];
  const problem = { content: { 'application/json': { schema: refOf(apiErrorSchema) } } };
  return {
    operationId: operationId(method, path),
    summary,
    description: ROLE_DESCRIPTIONS[role],
    ...(role === 'anonymous' ? { security: [] } : {}),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: { required: true, content: { 'application/json': { schema: refOf(body) } } } }),
    responses: {
      200: { description: answers.description ?? summary, content: { [media]: { schema: refOf(answers) } } },
      ...Object.fromEntries(errorStatusesOf(apiRoute).map((status) => [status, { description: ERROR_STATUSES[status], ...problem }])),
    },
  };
}

/** Derives the operation ID for generated clients: get /api/v1/runs/{id}/summary becomes getRunsIdSummary. */
const operationId = (method: string, path: string): string =>
  method +
  path
    .replace('/api/v1', '')
    .split(/[^a-zA-Z]+/)
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join('');

export function describeApi(routes: readonly ApiRoute[], programVersion: string): Json {
  const paths: Record<string, Json> = {};
  for (const apiRoute of routes) {
    paths[apiRoute.path] ??= {};
    (paths[apiRoute.path] as Json)[apiRoute.method] = operationOf(apiRoute);
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'quilt-swarm console',
      version: String(CONSOLE_PROTOCOL),
      description: DESCRIPTION,
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      'x-program-version': programVersion,
    },
    servers: [{ url: '/', description: 'the console that serves this document' }],
    security: [{ token: [] }, { session: [] }],
    paths,
    components: {
      schemas: { ...componentsOf(responseSchemas, 'output'), ...componentsOf(requestSchemas, 'input') },
      securitySchemes: {
        token: { type: 'http', scheme: 'bearer', description: 'for scripts: quilt-swarm console --token, --operator-token' },
        session: { type: 'apiKey', in: 'cookie', name: SESSION_COOKIE, description: 'for browsers: POST /api/v1/login' },
      },
    },
    'x-websocket': {
      '/api/v1/live': {
        description: "LiveMessage as JSON text; cookie authentication requires the console's own Origin, a token does not",
        security: ['token', 'session'],
        sends: refOf(liveMessageSchema),
        takes: null,
        refused: { 403: refOf(apiErrorSchema), 503: refOf(apiErrorSchema) },
      },
    },
  };
}

// Renders the routes and error statuses of the console's API.

import type { ZodType } from 'zod';
import { ERROR_STATUSES } from '../../node/console/schemas/problems.ts';
import { API } from '../../node/console/server/routes.ts';
import { code, codeList, type Page, sentence, table } from './markdown.ts';
import { shapesOf } from './schema-keys.ts';

const fieldsOf = (schema: ZodType | undefined): string =>
  schema === undefined ? '' : codeList([...new Set(shapesOf(schema).flatMap(Object.keys))]);

export function consoleApiPage(): Page {
  const routeRows = API.map(({ method, path, role, summary, query, body }) => [
    code(`${method.toUpperCase()} ${path}`),
    role,
    sentence(summary),
    fieldsOf(body ?? query),
  ]);
  const blocks = [
    `The [guide](../operate/console-api.md) shows how to get a token and control a run. The OpenAPI description, which the console serves,
    has every field of the requests and responses.`,
    '## Routes',
    `The role \`reader\` needs a session or token, which may be read-only, and \`operator\` needs one that is not. A console that only watches
    one swarm has no scenario folder, so its routes for scenarios, plans and runs respond with 409.`,
    table(['Route', 'Role', 'Description', 'Body or query fields'], routeRows),
    '## Error statuses',
    table(['Status', 'Meaning'], Object.entries(ERROR_STATUSES)),
  ];
  return { path: 'console-api.md', title: 'Console API', summary: 'Routes, roles and error statuses.', blocks };
}

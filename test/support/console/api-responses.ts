// Validates console responses against the zod schemas and the published OpenAPI document. The schemas are strict, so
// unknown fields fail like missing ones. Error responses must have the common format and a status that the route
// documents.

import { Ajv2020 } from 'ajv/dist/2020.js';
import { z } from 'zod';
import { apiErrorSchema } from '../../../node/console/schemas/problems.ts';
import { describeApi, errorStatusesOf } from '../../../node/console/server/openapi.ts';
import type { ApiRoute } from '../../../node/console/server/route.ts';
import { API } from '../../../node/console/server/routes.ts';

type Json = { [key: string]: unknown };

export function findApiRoute(method: string, path: string): ApiRoute | undefined {
  const [pathname = ''] = path.split('?');
  return API.find((row) => {
    const pattern = new RegExp(`^${row.path.replaceAll(/\{\w+\}/g, '[^/]+')}$`);
    return row.method === method.toLowerCase() && pattern.test(pathname);
  });
}

const ajv = new Ajv2020({ strict: false, allErrors: true });
const description = describeApi(API, 'test') as Json;
ajv.addSchema(description, 'api');

function zodErrors(schema: z.ZodType, value: unknown): string {
  const { error } = schema.safeParse(value);
  return error === undefined ? '' : z.prettifyError(error);
}

/** Validates with the OpenAPI document alone, as a generated client would. */
function openApiErrors(row: ApiRoute, status: number, response: unknown): string {
  const path = row.path.replaceAll('/', '~1').replaceAll('{', '%7B').replaceAll('}', '%7D');
  const media = status === 200 ? (row.media ?? 'application/json') : 'application/json';
  const pointer = `#/paths/${path}/${row.method}/responses/${status}/content/${media.replace('/', '~1')}/schema`;
  const validate = ajv.getSchema(`api${pointer}`) ?? ajv.compile({ $ref: `api${pointer}` });
  return validate(response) ? '' : ajv.errorsText(validate.errors);
}

function assertValid(label: string, errors: string): void {
  if (errors !== '') throw new Error(`${label}\n${errors}`);
}

/** Throws unless the response body `text` matches the documented response. */
export function expectDocumentedResponse(method: string, path: string, status: number, text: string): void {
  const row = findApiRoute(method, path);
  const label = `${method} ${path}: ${status} ${text.slice(0, 300)}`;
  if (status >= 400) {
    assertValid(label, zodErrors(apiErrorSchema, JSON.parse(text)));
    if (row === undefined) return;
    assertValid(
      label,
      errorStatusesOf(row).some((documented) => documented === status) ? '' : `the description of this route has no ${status}`,
    );
    assertValid(label, openApiErrors(row, status, JSON.parse(text)));
  } else if (row !== undefined) {
    const response: unknown = row.media === undefined ? JSON.parse(text) : text;
    assertValid(label, zodErrors(row.answers, response));
    assertValid(label, openApiErrors(row, status, response));
  }
}

// Tests that the OpenAPI document matches the registered routes, is valid and stays compatible with version 1, and that
// its examples are valid.

import { Validator } from '@seriousme/openapi-schema-validator';
import { afterAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { liveMessageSchema } from '../../../../node/console/schemas/live.ts';
import { describeApi } from '../../../../node/console/server/openapi.ts';
import { API } from '../../../../node/console/server/routes.ts';
import { named, schemaOf } from '../../../../node/results/schemas/builders.ts';
import { expectDocumentedResponse } from '../../../support/console/api-responses.ts';
import { closeConsoles, createConsoleHarness } from '../../../support/console/console-harness.ts';
import { createDemoFeed } from '../../../support/console-demo/feed.ts';
import { startDemo } from '../../../support/console-demo/server.ts';

afterAll(closeConsoles);

type Json = { [key: string]: unknown };
const openApi = describeApi(API, '0.0.1') as {
  info: Json;
  paths: Record<string, Record<string, Json>>;
  components: { schemas: Record<string, Json> };
} & Json;

describe('the OpenAPI document', () => {
  it('has every route that is registered, and no other', async () => {
    const { app } = await createConsoleHarness();
    const tree = app.printRoutes({ commonPrefix: false }).split('\n');
    const folders: string[] = [];
    const registered = tree.flatMap((line) => {
      const [, indent = '', part = '', methods = ''] = /^((?:│ {3}| {4})*)[├└]── (\S+)(?: \(([A-Z, ]+)\))?/.exec(line) ?? [];
      const depth = indent.length / 4;
      folders.splice(depth, folders.length, part);
      const path = folders.join('').replaceAll(/:(\w+)/g, '{$1}');
      return methods === '' ? [] : methods.split(', ').map((method) => `${method} ${path}`);
    });
    const inApi = registered.filter((name) => name.includes(' /api/') && !name.startsWith('HEAD '));
    const inDocument = Object.entries(openApi.paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    );
    expect(inApi.sort()).toEqual(inDocument.sort());
    expect(inDocument.sort()).toEqual(API.map(({ method, path }) => `${method.toUpperCase()} ${path}`).sort());
    expect(inApi.length).toBeGreaterThan(15);
  });

  it('is an OpenAPI 3.1 document', async () => {
    const validator = new Validator();
    expect(await validator.validate(structuredClone(openApi))).toEqual({ valid: true });
    expect(validator.version).toBe('3.1');
    const broken = structuredClone(openApi) as Json & { info: Json };
    delete broken.info.version;
    expect((await new Validator().validate(broken)).valid, 'the check can fail').toBe(false);
  });

  it('has no dangling references and no unused schemas', () => {
    const used = [...JSON.stringify(openApi).matchAll(/"\$ref":"([^"]+)"/g)].map(([, to]) => to);
    const defined = Object.keys(openApi.components.schemas).map((id) => `#/components/schemas/${id}`);
    expect(new Set(used)).toEqual(new Set(defined));
  });

  it('describes every field', () => {
    const undocumented: string[] = [];
    const visit = (location: string, schema: unknown): void => {
      if (typeof schema !== 'object' || schema === null) return;
      for (const [name, field] of Object.entries(((schema as Json).properties ?? {}) as Record<string, Json>)) {
        const isPlain = ['string', 'number', 'integer', 'boolean'].includes(field.type as string) && field.const === undefined;
        if (isPlain && field.description === undefined) undocumented.push(`${location}.${name}`);
      }
      for (const [key, inner] of Object.entries(schema)) visit(`${location}.${key}`, inner);
    };
    visit('', openApi.components.schemas);
    expect(undocumented).toEqual([]);
  });

  it('allows additional fields in responses, but not in requests', () => {
    const { SessionView, StartRequest } = openApi.components.schemas;
    expect([SessionView?.additionalProperties, StartRequest?.additionalProperties]).toEqual([undefined, false]);
    expect(StartRequest?.required).toEqual(['path']);
  });

  it('has examples that match their schemas', () => {
    const schemas = [...API.flatMap(({ body, answers }) => [body, answers])].filter((schema) => schema !== undefined);
    const examples = schemas.flatMap((schema) =>
      ((schema.meta()?.examples ?? []) as unknown[]).map((example) => [schema, example] as const),
    );
    for (const [schema, example] of examples) expect(schema.safeParse(example).error, JSON.stringify(example)).toBeUndefined();
    const requests = API.flatMap(({ body }) => (body === undefined ? [] : [body]));
    expect(requests.filter((schema) => schema.meta()?.examples === undefined)).toEqual([]);
    expect(examples.length).toBeGreaterThan(8);
  });

  it('stays compatible with version 1', async () => {
    const refOf = (holder: unknown): string => /"\$ref":"#\/components\/schemas\/(\w+)"/.exec(JSON.stringify(holder ?? null))?.[1] ?? '-';
    const lines = Object.entries(openApi.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { security, parameters = [], requestBody, responses }]) => {
        const given = (parameters as Json[]).map(({ name, required }) => `${String(name)}${required === true ? '' : '?'}`).join(',');
        const answers = refOf((responses as Json)[200]);
        return `${method} ${path} (${given}) ${refOf(requestBody)} -> ${answers}${security === undefined ? '' : ', no authentication'}`;
      }),
    );
    const fields = (location: string, schema: unknown): string[] => {
      if (typeof schema !== 'object' || schema === null) return [];
      const { properties = {}, required = [], ...rest } = schema as { properties?: Record<string, Json>; required?: string[] } & Json;
      const ownFields = Object.entries(properties).flatMap(([name, field]) => {
        const typeOfField = field.$ref ?? field.const ?? field.enum ?? field.type ?? (field.anyOf === undefined ? '?' : 'anyOf');
        return [
          `${location}.${name}${required.includes(name) ? '' : '?'} ${JSON.stringify(typeOfField)}`,
          ...fields(`${location}.${name}`, field),
        ];
      });
      return [
        ...ownFields,
        ...Object.values(rest).flatMap((inner) => (Array.isArray(inner) ? inner : [inner]).flatMap((item) => fields(location, item))),
      ];
    };
    const signature = [...lines, ...Object.entries(openApi.components.schemas).flatMap(([id, schema]) => fields(id, schema))];
    await expect(`${signature.sort().join('\n')}\n`).toMatchFileSnapshot('../../../golden/console-api-v1.txt');
  });
});

it('response validation detects mismatches', () => {
  const extraFields = { canShare: true, watchesBecause: null };
  const reply = { protocol: 1, version: '1', mode: 'watch', swarmId: null, canSteer: true, canStart: false, ...extraFields };
  const check =
    (responseBody: object, status = 200) =>
    () =>
      expectDocumentedResponse('GET', '/api/v1/session', status, JSON.stringify(responseBody));
  expect(check(reply)).not.toThrow();
  expect(check({ ...reply, isNew: true }), 'an unknown field').toThrow('isNew');
  expect(check({ ...reply, swarmId: undefined }), 'a missing field').toThrow('swarmId');
  expect(check({ message: 'no' }, 401), 'a malformed error response').toThrow('code');
  expect(check({ code: 'QUILT_X', message: '', hint: null, line: null, column: null, key: null, more: 0 }, 409)).toThrow('has no 409');
});

describe('the demo server', () => {
  it('returns responses that match the API schemas', async () => {
    const demo = await startDemo({ nodes: 5, hours: 0.05 });
    try {
      for (const path of [
        'session',
        'schema',
        'scenarios',
        'scenario?path=bridge.yaml',
        'runs',
        'runs/2026-11-28T08-00-00-rush-hour/summary',
        'runs/a/comparison/b',
      ]) {
        const reply = await fetch(`${demo.url}/api/v1/${path}`);
        expectDocumentedResponse('GET', `/api/v1/${path}`, reply.status, await reply.text());
      }
      const feed = createDemoFeed({ seed: 1, nodes: 5, totalS: 100, hostile: '<b>' });
      const messages = [
        { type: 'state', state: feed.state(50, 0, 1) },
        feed.timeline(0, 50, true),
        { type: 'report', summary: feed.report(50, 0), isOneMachine: false },
      ];
      for (const message of messages) expect(liveMessageSchema.safeParse(JSON.parse(JSON.stringify(message))).error).toBeUndefined();
    } finally {
      await demo.close();
    }
  });
});

describe('schemas', () => {
  interface Point {
    readonly x: number;
    readonly note?: string;
  }
  const x = z.number();

  it('do not compile if they differ from their declared type', () => {
    const note = z.string().optional();
    schemaOf<Point>()('TestSame', 'the same', z.strictObject({ x, note }));
    // @ts-expect-error a field that may be left out is missing
    schemaOf<Point>()('TestLess', 'less', z.strictObject({ x }));
    // @ts-expect-error one is too many
    schemaOf<Point>()('TestMore', 'more', z.strictObject({ x, note, y: x.optional() }));
    // @ts-expect-error one may not be left out
    schemaOf<Point>()('TestOther', 'other', z.strictObject({ x, note: z.string() }));
    expect(() => named('TestSame', 'a name that is taken', x)).toThrow('two schemas of the API are named TestSame');
  });
});

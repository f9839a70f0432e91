// Finds the recorded requests that a scenario cannot express, so that the import refuses them instead of writing an
// invalid scenario or sending something else.

import type { Problem } from '../../base/errors.ts';
import { targetPatternOf } from '../../base/host-port.ts';
import { methodSchema } from '../../plan/http-call-schema.ts';
import { headerNameSchema } from '../../plan/option-schemas.ts';
import { FIELD_VALUES_MAX } from './body.ts';
import { meaningfulHeaders } from './headers.ts';
import type { RecordedRequest, RecordedSocket, RequestRecording } from './recording.ts';
import { splitRecordedUrl } from './urls.ts';

export const isHeaderName = (name: string): boolean => headerNameSchema.safeParse(name).success;

type Request = Pick<RecordedRequest, 'method' | 'url' | 'headers' | 'body'>;

const handshakeOf = ({ url, headers }: RecordedSocket): Request => ({
  method: 'GET',
  url: url.replace(/^ws/i, 'http'),
  headers,
  body: null,
});

function obstacleOf(request: Request): string | undefined {
  const { method, url, body } = request;
  const { origin } = splitRecordedUrl(url);
  if (!URL.canParse(origin) || targetPatternOf(origin) === null) return `goes to ${origin}, which is not a valid host and port`;
  if (!methodSchema.safeParse(method).success) return `has the method ${method}, but a method must consist of at most 20 letters`;
  // The name is not quoted, because a mistyped header may have a secret in its place.
  if (!meaningfulHeaders(request, undefined).every(([name]) => isHeaderName(name))) return 'has a header with an invalid name';
  const parts = Map.groupBy(body !== null && 'parts' in body ? body.parts : [], ({ name }) => name);
  const [repeated] = [...parts].find(([, { length }]) => length > FIELD_VALUES_MAX) ?? [];
  return repeated === undefined ? undefined : `has more than ${FIELD_VALUES_MAX} parts named ${repeated}`;
}

export const unsupportedRequestProblems = ({ requests, sockets = [], sourceFile }: RequestRecording): Problem[] =>
  [...requests, ...sockets.map(handshakeOf)].flatMap((request) => {
    const obstacle = obstacleOf(request);
    if (obstacle === undefined) return [];
    const [path] = splitRecordedUrl(request.url).rest.split(/[?;]/, 1);
    const message = `the request to ${path || '/'} ${obstacle}`;
    return { code: 'QUILT_IMPORT', file: sourceFile, message, hint: 'correct or remove that request' };
  });

import { expect, it } from 'vitest';
import { hookCallSchema } from '../../../../node/plan/http-call-schema.ts';
import { bodyBuffer, compileBody } from '../../../../node/protocols/http/request-body.ts';

it('sends a file field that was left empty as a browser does', () => {
  const photo = { text: '', name: '', type: 'application/octet-stream' };
  const compiled = compileBody(hookCallSchema.parse({ url: 'http://a/', multipart: { photo } }), () => Buffer.alloc(0));
  const boundary = compiled?.contentType?.constant?.split('boundary=')[1];
  expect(bodyBuffer(compiled?.body.constant).toString().split('\r\n')).toEqual([
    `--${boundary}`,
    'content-disposition: form-data; name="photo"; filename=""',
    'content-type: application/octet-stream',
    '',
    '',
    `--${boundary}--`,
    '',
  ]);
});

// Posts OTLP batches as JSON or as protobuf. Unless the user has chosen, JSON is tried first, because earlier releases sent
// it and a receiver may accept a body that it cannot read. The first encoding that is accepted stays in use.

import { type BatchResponse, isSuccess, type PostBatch } from './sender.ts';

export const OTLP_PROTOCOLS = ['http/json', 'http/protobuf'] as const;
export type OtlpProtocol = (typeof OTLP_PROTOCOLS)[number];

const UNSUPPORTED_MEDIA_TYPE = 415;
/** The statuses with which receivers reject a body that they cannot read. */
const UNREADABLE: ReadonlySet<number> = new Set([400, 406, UNSUPPORTED_MEDIA_TYPE, 422, 500, 501]);

/** The returned function takes the body as JSON. */
export function otlpPoster(post: PostBatch, chosen: OtlpProtocol | undefined): PostBatch {
  let protocol = chosen;
  const postJson: PostBatch = (url, headers, body, signal) => post(url, { ...headers, 'content-type': 'application/json' }, body, signal);
  const postProtobuf: PostBatch = async (url, headers, body, signal): Promise<BatchResponse> => {
    const { encodeOtlpRequest, decodeOtlpResponse } = await import('./otlp-protobuf.ts');
    const encoded = encodeOtlpRequest(JSON.parse(new TextDecoder().decode(body)));
    const response = await post(url, { ...headers, 'content-type': 'application/x-protobuf' }, encoded, signal);
    const text = response.protobuf && decodeOtlpResponse(response.protobuf, isSuccess(response));
    return text ? { ...response, text } : response;
  };
  return async (...request) => {
    if (protocol === 'http/protobuf') return postProtobuf(...request);
    const first = await postJson(...request);
    if (isSuccess(first)) protocol = 'http/json';
    if (protocol !== undefined || !UNREADABLE.has(first.status)) return first;
    const second = await postProtobuf(...request);
    if (isSuccess(second)) protocol = 'http/protobuf';
    return second.status === UNSUPPORTED_MEDIA_TYPE ? first : second;
  };
}

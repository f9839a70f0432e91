// Posts OTLP batches as protobuf or as JSON (OTLP/HTTP, "Binary Protobuf Encoding" and "JSON Protobuf Encoding").

import { isSuccess, type PostBatch } from './sender.ts';

export const OTLP_PROTOCOLS = ['http/protobuf', 'http/json'] as const;
export type OtlpProtocol = (typeof OTLP_PROTOCOLS)[number];

/** The returned function takes the body as JSON. */
export function otlpPoster(post: PostBatch, protocol: OtlpProtocol): PostBatch {
  if (protocol === 'http/json')
    return (url, headers, body, signal) => post(url, { ...headers, 'content-type': 'application/json' }, body, signal);
  return async (url, headers, body, signal) => {
    const { encodeOtlpRequest, decodeOtlpResponse } = await import('./otlp-protobuf.ts');
    const encoded = encodeOtlpRequest(JSON.parse(new TextDecoder().decode(body)));
    const response = await post(url, { ...headers, 'content-type': 'application/x-protobuf' }, encoded, signal);
    const text = response.protobuf && decodeOtlpResponse(response.protobuf, isSuccess(response));
    return text ? { ...response, text } : response;
  };
}

/** The statuses with which receivers reject a body that they cannot read. */
const UNREADABLE: ReadonlySet<number> = new Set([400, 406, 415, 422, 500, 501]);

/** Returns how to choose the other encoding with `variable`, or null if the status does not suggest that. */
export function encodingHint(status: number, protocol: OtlpProtocol, variable: string): string | null {
  const other = OTLP_PROTOCOLS.find((each) => each !== protocol);
  return UNREADABLE.has(status) ? `if the receiver cannot read ${protocol}, set ${variable}=${other}` : null;
}

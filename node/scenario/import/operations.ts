// Recognizes GraphQL over HTTP and JSON-RPC 2.0, which use one URL for all operations and report errors with status
// 200. The name of an operation is in the request body, and its errors are in the response body.

export interface RpcOperation {
  readonly name: string;
  /** The response member that reports errors. */
  readonly errors: string;
}

/** An anonymous operation is named after its first field. */
const GRAPHQL = /^(?:\s|#[^\n]*\n)*(?:(?:query|mutation|subscription)\b\s*(?<name>[A-Za-z_]\w*)?[^{]*)?\{\s*(?<field>[A-Za-z_]\w*)/;

/** Returns the operation of a request body, or undefined if it is neither protocol. */
export function rpcOperationOf(json: unknown): RpcOperation | undefined {
  if (typeof json !== 'object' || json === null) return undefined;
  const { operationName, query, jsonrpc, method } = json as Readonly<Record<string, unknown>>;
  if (jsonrpc !== undefined && typeof method === 'string') return { name: method, errors: 'error' };
  const { name, field } = (typeof query === 'string' ? GRAPHQL.exec(query)?.groups : undefined) ?? {};
  const resolvedName = typeof operationName === 'string' && operationName !== '' ? operationName : (name ?? field);
  return resolvedName === undefined ? undefined : { name: resolvedName, errors: 'errors' };
}

// Prepares a group's endpoint type together with its clients (protocols/clients/types.ts). They share the group's
// recorder, and are flushed and closed as one.

import type { EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import type { ClientFactory, ClientGroupContext } from '../../protocols/clients/types.ts';

export interface GroupClient {
  readonly name: string;
  readonly kind: EndpointType;
  readonly options: unknown;
}

interface PreparedTypes {
  readonly factory: EndpointFactory;
  readonly clients: ReadonlyMap<string, ClientFactory>;
}

/** The factory's `close` never rejects, and passes its exceptions to `onCloseError`. */
export async function prepareWithClients(
  type: EndpointType,
  context: GroupContext<unknown>,
  declared: readonly GroupClient[],
  onCloseError: (error: unknown) => void,
): Promise<PreparedTypes> {
  const own = await type.prepare(context);
  const clients = new Map<string, ClientFactory>();
  const all = (): EndpointFactory[] => [own, ...clients.values()];
  const closeOne = async (factory: EndpointFactory): Promise<void> => factory.close();
  const close = async (): Promise<void> => void (await Promise.all(all().map((factory) => closeOne(factory).catch(onCloseError))));
  if (declared.length === 0) return { factory: { ...own, close }, clients };
  for (const { name, kind, options } of declared) {
    const clientContext: ClientGroupContext = { ...context, options, client: name };
    try {
      clients.set(name, (await kind.prepare(clientContext)) as ClientFactory);
    } catch (error) {
      await close();
      throw new Error(`client ${name}: ${(error as Error).message}`, { cause: error });
    }
  }
  const flush = (): void => {
    for (const factory of all()) factory.flush?.();
  };
  return { factory: { ...own, flush, takeSeries: () => all().flatMap((factory) => factory.takeSeries?.() ?? []), close }, clients };
}

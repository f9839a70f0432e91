// Names a node that has no `name` label after its host. The end of the node's ID is always appended, because another node
// of that host may join at any time, and a name that outputs have exported must not change.

/** A longer host name would crowd the tables of a terminal. */
const HOST_LENGTH_MAX = 24;
const ID_TAIL_LENGTH = 6;

export function defaultNodeName(hostname: string, nodeId: string): string {
  const withoutDomain = hostname.replace(/\.(?!\d).*/s, '');
  const host = withoutDomain.replace(/[^\w.-]/g, '').slice(0, HOST_LENGTH_MAX);
  const idTail = nodeId.slice(-ID_TAIL_LENGTH);
  return host === '' ? idTail : `${host}-${idTail}`;
}

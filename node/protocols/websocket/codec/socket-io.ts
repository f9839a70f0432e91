// The packets of Socket.IO (protocol revision 5) inside Engine.IO messages: `4`, the packet type, an optional namespace,
// an optional acknowledgment ID, and JSON, as in `42/live,7["chat","hello"]`.

export const PACKET = { connect: 0, disconnect: 1, event: 2, ack: 3, connectError: 4 } as const;

export interface SocketIoPacket {
  /** A binary event or acknowledgment has the type of the plain one. Its attachments follow as separate messages. */
  readonly type: number;
  /** Empty for the main namespace. */
  readonly namespace: string;
  readonly id: string;
  readonly json: string;
}

const HEAD = /^4(?:([0-4])|([56])\d+-)(?:(\/[^,]*)(?:,|$))?(\d*)/;
const BINARY_TYPE_OFFSET = 3;

export function parsePacket(text: string): SocketIoPacket | null {
  const head = HEAD.exec(text);
  if (head === null) return null;
  const [{ length }, plainType, binaryType, namespace = '', id = ''] = head;
  const type = plainType === undefined ? Number(binaryType) - BINARY_TYPE_OFFSET : Number(plainType);
  return { type, namespace, id, json: text.slice(length) };
}

export const formatPacket = ({ type, namespace, id, json }: SocketIoPacket): string =>
  `4${type}${namespace === '' ? '' : `${namespace},`}${id}${json}`;

export function isAckOf(text: string, id: string): boolean {
  const packet = parsePacket(text);
  return packet?.type === PACKET.ack && packet.id === id;
}

/** Returns the acknowledgment of an event with these arguments, or undefined if the message asks for none. */
export function ackFor(text: string, json: string): string | undefined {
  const packet = parsePacket(text);
  return packet?.type === PACKET.event && packet.id !== '' ? formatPacket({ ...packet, type: PACKET.ack, json }) : undefined;
}

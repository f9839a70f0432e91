// Reads a ticket argument: the ticket itself with any surrounding text, or @FILE.

import { decodeTicket, type Ticket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { readWholeFile } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import type { Result } from '../../base/errors.ts';

const FILE_BYTES_MAX = 1024 * 1024;

export function readTicketArgument(argument: string): Result<Ticket> {
  if (!argument.startsWith('@')) return decodeTicket(argument, wallNowMs());
  const path = argument.slice(1);
  const bytes = readWholeFile(path, path, FILE_BYTES_MAX);
  if (!bytes.ok) return bytes;
  const text = decodeText(bytes.value, { file: path });
  return text.ok ? decodeTicket(text.value, wallNowMs()) : text;
}

// Schema of `clients:` in a script's behavior. The parser checks the keys beside `type` against that type's own schema.

import * as z from 'zod';

export const clientsSchema = z
  .record(
    z.string().regex(/^[a-z][\w-]{0,62}$/i, 'expected a name of letters, digits, _ and -'),
    z.looseObject({ type: z.enum(['sip', 'h323', 'webrtc', 'hls']).describe('The endpoint type whose options the other keys are.') }),
  )
  .describe("The calls and players that the script can start, by name. Each has a `type` and the keys of that type's behavior.");

export type ClientType = z.output<typeof clientsSchema>[string]['type'];

// Runs the tests of websocket.test.ts with the thin connection instead of `ws`. The thin connection serves endpoints
// that do not send at a rate. websocket-protocols.test.ts uses both.

import { vi } from 'vitest';

vi.mock('../../../node/protocols/websocket/connect.ts', async (original) => ({
  ...(await original<typeof import('../../../node/protocols/websocket/connect.ts')>()),
  clientKindFor: () => 'thin',
}));

await import('./websocket.test.ts');

// Tests that waiting for a renewed login does not lock the account.

import { expect, it, onTestFinished, vi } from 'vitest';
import { createKeystoneSessions, type KeystoneLogin } from '../../../../../bootstrap/clouds/openstack/identity.ts';

it('sends a rejected password three times in ten minutes, and a new one at once', async () => {
  const sent: string[] = [];
  vi.stubGlobal('fetch', async (_: string, { body }: { body: string }) => {
    sent.push(JSON.parse(body).password);
    return new Response('', { status: 401 });
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  const loginWith = (password: string) => ({ form: 'v3', url: 'https://keystone.invalid/v3', body: { password } }) as KeystoneLogin;
  let login = loginWith('old');
  let nowMs = 0;
  const sessions = createKeystoneSessions(login, { wallNowMs: () => nowMs }, () => login);
  for (; nowMs < 600_000; nowMs += 10_000) expect(await sessions.get()).toMatchObject({ error: { status: 401 } });
  login = loginWith('new');
  await sessions.get();
  expect(sent).toEqual(['old', 'old', 'old', 'new']);
});

// Encrypts connections with the swarm's pre-shared key (libp2p's pnet), and works around two faults of its cipher.
//
// All streams of the package xsalsa20 share one WebAssembly memory of at most 64 MB, and each keeps its own view of it.
// When one grows the memory, the views of the others become empty, so each of them grows it again, until the process ends
// with a RangeError. And pnet never frees a stream's state, so a few thousand connections are enough to start that.

import { preSharedKey } from '@libp2p/pnet';

type CreateProtector = ReturnType<typeof preSharedKey>;

interface CipherState {
  _memory?: Uint8Array;
  finalize(): void;
}
/** The private fields of pnet's connection. test/integration/mesh-swarm-key.test.ts fails if they change. */
type Ciphers = Record<'inboundXor' | 'outboundXor', { readonly _xor: CipherState }>;

/** The most that the cipher is given at once, which bounds its memory. */
const CIPHER_BYTES_MAX = 256 * 1024;

const unusedStates = new FinalizationRegistry<CipherState>((state) => state.finalize());
let sharedView: Uint8Array | undefined;

/** Makes every stream read and write the same view, which is then always the latest. */
function shareView(state: CipherState): void {
  if (!Object.hasOwn(state, '_memory')) return;
  if (state._memory?.length !== 0) sharedView = state._memory;
  delete state._memory;
  Object.defineProperty(Object.getPrototypeOf(state), '_memory', {
    configurable: true,
    get: () => sharedView,
    set(view: Uint8Array) {
      sharedView = view;
    },
  });
}

/** The text form that libp2p's pnet reads (the "swarm.key" file of IPFS). */
const keyFile = (key: Uint8Array): Uint8Array =>
  new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${Buffer.from(key).toString('hex')}`);

export const swarmKeyProtector =
  (key: Uint8Array): CreateProtector =>
  () => {
    const protector = preSharedKey({ psk: keyFile(key) })();
    return {
      async protect(connection, options) {
        const encrypted = await protector.protect(connection, options);
        const { inboundXor, outboundXor } = encrypted as unknown as Ciphers;
        for (const { _xor: state } of [inboundXor, outboundXor]) {
          shareView(state);
          unusedStates.register(encrypted, state);
        }
        return Object.assign(encrypted, { maxMessageSize: CIPHER_BYTES_MAX });
      },
    };
  };

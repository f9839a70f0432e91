// Encrypts connections with the swarm's pre-shared key (libp2p's pnet), and works around two bugs in its cipher.
//
// All xsalsa20 streams share one WebAssembly memory of at most 64 MB, but each keeps a separate view of it. When one
// stream grows the memory, the other views are detached, so each of those streams grows it again until the process dies
// with a RangeError. pnet also never frees a stream's state, so a few thousand connections are enough to trigger this.

import { preSharedKey } from '@libp2p/pnet';

type CreateProtector = ReturnType<typeof preSharedKey>;

interface CipherState {
  _memory?: Uint8Array;
  finalize(): void;
}
/** The private fields of pnet's connection. test/integration/swarm/mesh-swarm-key.test.ts fails if they change. */
type Ciphers = Record<'inboundXor' | 'outboundXor', { readonly _xor: CipherState }>;

/** Maximum input per cipher call, which limits the cipher's memory. */
const CIPHER_BYTES_MAX = 256 * 1024;

const unusedStates = new FinalizationRegistry<CipherState>((state) => state.finalize());
let sharedView: Uint8Array | undefined;

/** Makes all streams use one shared view, which is therefore always current. */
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

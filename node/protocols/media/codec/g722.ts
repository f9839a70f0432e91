// Two 20 ms packets of G.722, so that a tone and silence can be sent without an encoder.

/** 400 Hz, which repeats with each packet. One packet of `ffmpeg -f lavfi -i sine=400:r=16000:d=4 -af volume=0.8 -f g722`. */
export const G722_TONE: Uint8Array = Buffer.from(
  '9bO+9u/39HPa957bn1vW2df72b57uPCzf69589753NqfXtLZ2dze+f639vXv+fL6+f3/Vp6altbbvljfsv75rXP4r1rx+9f519jW25pb/pz8' +
    'sPS5c7Zx9fz+2/bU0dnc1Ztf+772ufSudfX2/PfZ2/3allnVnfvcvvb083rytPKc/9/82tjQ2Nv71vz4sff+8/Dw9tn89VqZmJL71Zv72g==',
  'base64',
);
export const G722_SILENCE: Uint8Array = new Uint8Array(G722_TONE.length).fill(0xff);

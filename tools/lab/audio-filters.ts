// Filters for 20 ms frames at 8 kHz that the lab's servers lack: the current RNNoise model, static and hum.

import { createRng } from '../../node/base/rng.ts';

export type FrameFilter = (frame: Int16Array) => Int16Array;

/** RNNoise works at 48 kHz. */
const OVERSAMPLING = 6;
const TAP_COUNT = 97;
/** A low-pass filter at 4 kHz: a sinc with a Hann window. */
const TAPS = Float32Array.from({ length: TAP_COUNT }, (_, index) => {
  const radians = (Math.PI * (index - (TAP_COUNT - 1) / 2)) / OVERSAMPLING;
  const sinc = radians === 0 ? 1 : Math.sin(radians) / radians;
  return (sinc / OVERSAMPLING) * Math.sin((Math.PI * index) / (TAP_COUNT - 1)) ** 2;
});

const clip = (sample: number): number => Math.max(-0x7fff, Math.min(0x7fff, sample));

/** The filter returns every `step`th sample. */
function createLowPass(step: number): (samples: Float32Array) => Float32Array {
  let history = new Float32Array(TAP_COUNT);
  return (samples) => {
    const input = new Float32Array(TAP_COUNT + samples.length);
    input.set(history);
    input.set(samples, TAP_COUNT);
    history = input.slice(-TAP_COUNT);
    return new Float32Array(samples.length / step).map((_, index) => {
      let sum = 0;
      for (let tap = 0; tap < TAP_COUNT; tap++) sum += TAPS[tap]! * input[index * step + tap]!;
      return sum;
    });
  };
}

export async function createRnnoise(): Promise<FrameFilter> {
  const { Rnnoise } = await import('@shiguredo/rnnoise-wasm');
  // The package loads only in what looks like a browser.
  Reflect.set(globalThis, 'window', globalThis);
  const library = await Rnnoise.load().finally(() => Reflect.deleteProperty(globalThis, 'window'));
  const state = library.createDenoiseState();
  const [interpolate, decimate] = [createLowPass(1), createLowPass(OVERSAMPLING)];
  return (frame) => {
    const impulses = new Float32Array(OVERSAMPLING * frame.length);
    for (const [index, sample] of frame.entries()) impulses[OVERSAMPLING * index] = OVERSAMPLING * sample;
    const wideband = interpolate(impulses);
    for (let at = 0; at < wideband.length; at += library.frameSize) state.processFrame(wideband.subarray(at, at + library.frameSize));
    return Int16Array.from(decimate(wideband), clip);
  };
}

/** By default, the noise is a little louder than the built-in speech. */
export function createStatic(peak = 12_000): FrameFilter {
  const rng = createRng(1);
  return (frame) => frame.map((sample) => clip(sample + rng.below(2 * peak) - peak));
}

/** A sawtooth of 60 Hz at half of full scale. */
export function createHum(): FrameFilter {
  let time = 0;
  return (frame) => frame.map((sample) => clip(sample + 0x8000 * ((((time++ * 60) / 8000) % 1) - 0.5)));
}

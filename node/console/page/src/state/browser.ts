// The only file of the page that may use the browser's clock, timers and animation frames, so that the rest can be
// tested without a browser.

export const nowMs = (): number => performance.now();

/** Calls `callback` once, and returns a function that cancels it. */
export function after(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
}

/** Calls `callback` repeatedly, and returns a function that stops it. */
export function every(ms: number, callback: () => void): () => void {
  const timer = setInterval(callback, ms);
  return () => clearInterval(timer);
}

/** Returns a scheduler that calls `draw` in the next animation frame, at most once per frame. */
export function inNextFrame(draw: () => void): { request(): void; cancel(): void } {
  let frame = 0;
  return {
    request() {
      if (frame !== 0) return;
      frame = requestAnimationFrame(() => {
        frame = 0;
        draw();
      });
    },
    cancel() {
      cancelAnimationFrame(frame);
      frame = 0;
    },
  };
}

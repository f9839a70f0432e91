// Preloaded into a process whose memory is measured (node --expose-gc --import FILE). On SIGUSR2 it collects garbage,
// so that only retained memory remains. It collects twice, because the first collection lets finalizers run.

process.on('SIGUSR2', () => {
  globalThis.gc?.();
  globalThis.gc?.();
});

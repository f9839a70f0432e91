// Limits the concurrency of asynchronous work, such as calls to a rate-limited API. Tasks start in submission order, as
// soon as fewer than `limit` are running.

export function limitConcurrency(limit: number): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: Array<() => void> = [];
  let running = 0;
  return async (work) => {
    if (running === limit) await new Promise<void>((start) => waiting.push(start));
    else running += 1;
    try {
      return await work();
    } finally {
      // Pass the slot to the next waiting task, or release it.
      const next = waiting.shift();
      if (next === undefined) running -= 1;
      else next();
    }
  };
}

// Taint reasons for a window whose data is partly lost: a worker died since its last delta, or a node restarted before
// it closed its window. The next window includes the reason among its taints. These strings are part of the wire
// format.

export const LOST_PART = { worker: 'worker died', node: 'node restarted' } as const;

const REASONS: ReadonlySet<string> = new Set(Object.values(LOST_PART));

export const hasLostPart = (taints: readonly string[]): boolean => taints.some((reason) => REASONS.has(reason));

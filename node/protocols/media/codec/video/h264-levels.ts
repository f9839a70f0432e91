// The picture sizes that the levels of H.264 allow (Table A-1), and the numbers by which H.241 signals them (Table 8-4).

/** level_idc, the H.241 level parameter, and MaxFS in macroblocks. */
const LEVELS = [
  [10, 15, 99],
  [11, 22, 396],
  [12, 29, 396],
  [13, 36, 396],
  [20, 43, 396],
  [21, 50, 792],
  [22, 57, 1620],
  [30, 64, 1620],
  [31, 71, 3600],
  [32, 78, 5120],
  [40, 85, 8192],
  [41, 92, 8192],
  [42, 99, 8704],
  [50, 106, 22_080],
  [51, 113, 36_864],
] as const;

/** A value between two levels means the lower one. */
const levelBy = (column: 0 | 1, value: number) => LEVELS.findLast((level) => level[column] <= value) ?? LEVELS[0];

export const macroblocksOfLevel = (levelIdc: number): number => levelBy(0, levelIdc)[2];
export const macroblocksOfH241Level = (h241Level: number): number => levelBy(1, h241Level)[2];
export const h241LevelOf = (levelIdc: number): number => levelBy(0, levelIdc)[1];

/** Reads profile_idc and level_idc (RFC 6184, 8.1). */
export const parseProfileLevelId = (id: string): { profile: number; level: number } => ({
  profile: Number.parseInt(id.slice(0, 2), 16),
  level: Number.parseInt(id.slice(4), 16),
});

// The picture sizes and rates that the levels of H.264 allow (Table A-1), and the numbers by which H.241 signals them (Table 8-4).

/** level_idc, the H.241 level parameter, MaxFS in macroblocks, and MaxMBPS in macroblocks per second. */
const LEVELS = [
  [10, 15, 99, 1485],
  [11, 22, 396, 3000],
  [12, 29, 396, 6000],
  [13, 36, 396, 11_880],
  [20, 43, 396, 11_880],
  [21, 50, 792, 19_800],
  [22, 57, 1620, 20_250],
  [30, 64, 1620, 40_500],
  [31, 71, 3600, 108_000],
  [32, 78, 5120, 216_000],
  [40, 85, 8192, 245_760],
  [41, 92, 8192, 245_760],
  [42, 99, 8704, 522_240],
  [50, 106, 22_080, 589_824],
  [51, 113, 36_864, 983_040],
] as const;

export const BASELINE_PROFILE_IDC = 66;

/** A value between two levels means the lower one. */
const levelBy = (column: 0 | 1, value: number) => LEVELS.findLast((level) => level[column] <= value) ?? LEVELS[0];

export const macroblocksOfLevel = (levelIdc: number): number => levelBy(0, levelIdc)[2];
export const macroblocksOfH241Level = (h241Level: number): number => levelBy(1, h241Level)[2];
export const macroblockRateOfLevel = (levelIdc: number): number => levelBy(0, levelIdc)[3];
export const macroblockRateOfH241Level = (h241Level: number): number => levelBy(1, h241Level)[3];
export const h241LevelOf = (levelIdc: number): number => levelBy(0, levelIdc)[1];

/** Reads profile_idc and level_idc (RFC 6184, 8.1). */
export const parseProfileLevelId = (id: string): { profile: number; level: number } => ({
  profile: Number.parseInt(id.slice(0, 2), 16),
  level: Number.parseInt(id.slice(4), 16),
});

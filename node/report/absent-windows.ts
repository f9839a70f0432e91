// What people are told when a run folder has the report of a run, but not its windows.

export const WINDOWS_ABSENT =
  'the raw measurements (windows.bin) could not be copied from the coordinator in time; the results count all of them';

export const WINDOWS_ABSENT_HINT =
  '--raw, --out hlog and comparisons over time need the raw measurements: if the run had an artifact store, name it instead of the folder';

// The message and hint for a run folder that has the run's report but not its windows.

export const WINDOWS_ABSENT =
  'the raw measurements (windows.bin) could not be copied from the coordinator in time; the results still include all of them';

export const WINDOWS_ABSENT_HINT =
  '--raw, --out hlog and comparisons over time need the raw measurements: if the run had an artifact store, pass that instead of the folder';

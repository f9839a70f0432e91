// Recognizes the progress that a run prints without a terminal.

/** The first line, which states the load. The run folder exists by then. */
export const LOAD_LINE = /^\S+: .*(user|call|arrival)\S* (for|in) \d/m;
/** A row of the table. The load has started by then. */
export const PROGRESS_ROW = /^\d\d:\d\d +\d/m;

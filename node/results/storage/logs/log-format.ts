// The format of the server logs of a run: a file logs/HOST/NAME.log for each, in which every line begins with the UTC time
// at which the scout read it, on the clock of the run. Times of this fixed width sort as text.

export const SERVER_LOGS_FOLDER = 'logs';

/** The length of 2027-01-01T06:30:00.123Z. */
export const STAMP_LENGTH = 24;

export const stampOf = (unixMs: number): string => new Date(unixMs).toISOString();

/** Returns a name for the host's folder that is valid on every system and in a store, and that is not hidden. */
export const hostFolderOf = (host: string): string => host.slice(0, 64).replace(/[^\w.-]|^\.|^$/g, '_');

export const textAfterStamp = (line: string): string => line.slice(STAMP_LENGTH + 1);

// The access that protocols have to the files of a scenario.

/** Returns the contents of a scenario file, given a path such as ./like/this. */
export type FileReader = (path: string) => Buffer;

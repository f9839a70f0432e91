// Declares which positional arguments are paths, so that shell completion does not depend on the help text.

import { Argument } from 'commander';

/** An argument that can be a file or folder. Shells complete it as a path. */
export class PathArgument extends Argument {}

// The steps of a boot script that keep the program bundle on a host between runs (`launch --keep-program`). The provider
// names the folder in QUILT_PROGRAM_CACHE. An instance verifies and extracts only its private copy, and entries appear by
// an atomic rename, so concurrent runs need no lock.

/** Two bundles allow comparing two versions, or two sets of --with folders, without a download. */
const BUNDLES_MAX = 2;

/** Sets $isFetched if the cache has the bundle with the hash $wanted. */
export const RESTORE_STEPS = `
if [ -n "$QUILT_PROGRAM_CACHE" ] && cp "$QUILT_PROGRAM_CACHE/$wanted" bundle.tar.gz 2>/dev/null && hasHash "$wanted" bundle.tar.gz
then isFetched=yes; log 'using the kept bundle'; else rm -f bundle.tar.gz; fi`;

/** Moves the verified bundle into the cache, and evicts the least recently used ones. A failure does not affect the run. */
export const KEEP_STEPS = `[ -n "$QUILT_PROGRAM_CACHE" ] && mkdir -p "$QUILT_PROGRAM_CACHE" && mv -f bundle.tar.gz "$QUILT_PROGRAM_CACHE/$wanted" &&
  (cd "$QUILT_PROGRAM_CACHE" && ls -t | tail -n +${BUNDLES_MAX + 1} | while read -r old; do rm -f "./$old"; done)
`;

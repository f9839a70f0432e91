// Divides the rows of a terminal among the sections of the live view.

export interface DashboardSection {
  /** Rows that the section needs to show everything; 0 if it is empty. */
  readonly height: number;
  /** Returns at most `rows` lines; `rows` is at least 1. */
  readonly render: (rows: number) => readonly string[];
}

/** Reserves up to `rows` rows for a section, if they are available. */
export type RowReservation = readonly [section: DashboardSection, rows: number];

/** A list below its title lines. If it does not fit, the last line is `moreLine`, which counts the hidden items. */
export function listSection(titles: readonly string[], items: readonly string[], moreLine: (hidden: number) => string): DashboardSection {
  const height = items.length === 0 ? 0 : titles.length + items.length;
  return {
    height,
    render(rows) {
      if (rows >= height) return [...titles, ...items];
      if (rows <= titles.length) return titles.slice(0, rows);
      const shown = rows - titles.length - 1;
      return [...titles, ...items.slice(0, shown), moreLine(items.length - shown)];
    },
  };
}

/**
 * Grants the reservations in order, then the remaining rows one at a time to each section in turn. Empty lines separate
 * the sections only if everything fits.
 */
export function fitSections(sections: readonly DashboardSection[], rows: number, reservations: readonly RowReservation[]): string[] {
  const granted = new Map<DashboardSection, number>();
  let remainingRows = Math.max(0, rows);
  const grant = (section: DashboardSection, upTo: number): void => {
    const alreadyGranted = granted.get(section) ?? 0;
    const added = Math.max(0, Math.min(remainingRows, Math.min(upTo, section.height) - alreadyGranted));
    granted.set(section, alreadyGranted + added);
    remainingRows -= added;
  };
  for (const [section, upTo] of reservations) grant(section, upTo);
  const tallest = Math.max(...sections.map(({ height }) => height));
  for (let upTo = 1; upTo <= tallest && remainingRows > 0; upTo++) for (const section of sections) grant(section, upTo);
  const shown = sections.filter((section) => (granted.get(section) ?? 0) > 0);
  const gap = remainingRows >= shown.length ? [''] : [];
  return shown.flatMap((section) => [...gap, ...section.render(granted.get(section)!)]);
}

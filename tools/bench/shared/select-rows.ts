// Resolves the `--rows` flag of a benchmark.

/** Returns the entries with these comma-separated names, or all of them. Throws for an unknown name. */
export function selectRows<Row>(rows: Readonly<Record<string, Row>>, selection: string | undefined): [string, Row][] {
  const available = Object.keys(rows);
  return (selection?.split(',') ?? available).map((name) => {
    if (!available.includes(name)) throw new Error(`no such row: ${name}; available: ${available.join(', ')}`);
    return [name, rows[name]!];
  });
}

// Solves small integer programs with HiGHS, the University of Edinburgh's open-source solver, compiled to WebAssembly.
// Only this module imports the `highs` package, and it loads the 3.5 MB on first use because swarm nodes never need it.
// Only solutions proven optimal are accepted, and solving has a time limit because it blocks the thread. The caller
// defines the model (bootstrap/cheapest-mix.ts).

import type { HighsSolution } from 'highs';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';

const SOLVE_S_MAX = 20;

interface Solver {
  solve(lpText: string, options: Readonly<Record<string, number | boolean>>): HighsSolution;
}
let loading: Promise<Solver> | null = null;

async function load(): Promise<Solver> {
  const { default: start } = await import('highs');
  // The package's types describe CommonJS, but `import` loads its ES module.
  return (start as unknown as () => Promise<Solver>)();
}

/** Solves a model in CPLEX LP format. Returns null if it is infeasible. Problems: QUILT_SOLVER_FAILED, QUILT_SOLVER_SLOW. */
export async function solveIntegerProgram(lpText: string): Promise<Result<ReadonlyMap<string, number> | null>> {
  try {
    loading ??= load();
    const solver = await loading;
    // Require a zero optimality gap. By default the solver stops within 0.01% of the optimum.
    const solution = solver.solve(lpText, { time_limit: SOLVE_S_MAX, mip_rel_gap: 0, mip_abs_gap: 0, output_flag: false });
    if (solution.Status === 'Infeasible') return ok(null);
    if (solution.Status === 'Optimal') return ok(new Map(Object.entries(solution.Columns).map(([name, { Primal }]) => [name, Primal])));
    if (solution.Status === 'Time limit reached') return fail(TIMEOUT_PROBLEM);
    return solverFailure(`it ended with '${solution.Status}'`, 'choose instances manually with --on, or reinstall the solver with npm ci');
  } catch (error) {
    loading = null;
    return solverFailure((error as Error).message, 'run npm install, then try again');
  }
}

const TIMEOUT_PROBLEM: Problem = {
  code: 'QUILT_SOLVER_SLOW',
  message: `no provably optimal solution found within ${SOLVE_S_MAX} s`,
  hint: 'allow fewer instance types or regions',
};
const solverFailure = (reason: string, hint: string): Result<never> =>
  fail({ code: 'QUILT_SOLVER_FAILED', message: `the solver failed: ${reason}`, hint });

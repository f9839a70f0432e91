// The form of a compliance suite: a list of named functions that throw, which any test runner can register.

export interface ComplianceCase {
  readonly name: string;
  /** Rejects if the plug-in breaks the rule. Run the cases one after another, because some count the open sockets. */
  readonly run: () => Promise<void>;
}

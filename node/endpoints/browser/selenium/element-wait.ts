// Infers from a script's commands that it is waiting for an element (W3C WebDriver, "Retrieval"). An implicit wait is one
// long command, and an explicit wait is a series of commands that find nothing.

import { errorOf, type WebDriverCommand, type WebDriverResponse } from './webdriver-server.ts';

const isLookup = ({ method, path }: WebDriverCommand): boolean => method === 'POST' && /\/elements?$/.test(path);

export class ElementWait {
  /** Null unless the last command was a lookup that has found nothing. */
  selector: string | null = null;
  #startMs = 0;
  #lastResponseMs: number | null = null;

  handleCommand(command: WebDriverCommand, nowMs: number): void {
    if (this.selector === null) this.#startMs = nowMs;
    this.selector = isLookup(command) ? String(command.parameters?.value) : null;
    this.#lastResponseMs = null;
  }

  handleResponse(response: WebDriverResponse, nowMs: number): void {
    const isMissing = Array.isArray(response.value) ? response.value.length === 0 : errorOf(response)?.error === 'no such element';
    if (!isMissing) this.selector = null;
    this.#lastResponseMs = nowMs;
  }

  /** The time after the last lookup does not count, because the script may have given up on an optional element. */
  durationMs(nowMs: number): number {
    return this.selector === null ? 0 : (this.#lastResponseMs ?? nowMs) - this.#startMs;
  }
}

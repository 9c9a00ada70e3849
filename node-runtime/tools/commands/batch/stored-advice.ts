// Keeps the advice for detached work in a file, because a job's output is no place for it.
import { writeFileSync } from 'node:fs';
import type { WorkFacts, TrafficWatch } from './traffic-summary.ts';

/** The owner of a long sweep can still act then. */
const FIRST_ADVICE_MS = 120_000;

/** Writes the advice so far after a while, and again when the result is disposed. */
export function storeAdvice(file: string, watch: TrafficWatch, facts: () => WorkFacts): AsyncDisposable {
  const write = async () => {
    const { advice } = await watch(facts());
    if (advice.length > 0) writeFileSync(file, advice.map((line) => `${line}\n`).join(''));
  };
  const tryWrite = () => write().catch(() => {});
  const timer = setTimeout(() => void tryWrite(), FIRST_ADVICE_MS).unref();
  return { [Symbol.asyncDispose]: () => (clearTimeout(timer), tryWrite()) };
}

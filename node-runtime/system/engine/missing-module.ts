// Stands in for the modules of Node.js that only heads and migrations use, such as node:zlib.
import { unsupported } from './errors.ts';

/** Importing from the result succeeds, and calling or constructing anything in it throws. */
export function missingModule(name: string): object {
  const member = (_target: object, key: string | symbol) =>
    key === '__esModule'
      ? undefined
      : function missing(): never {
          throw unsupported(`${name}'s ${String(key)}`);
        };
  // esbuild copies a module's own properties and keeps its prototype.
  return Object.create(new Proxy({}, { get: member })) as object;
}

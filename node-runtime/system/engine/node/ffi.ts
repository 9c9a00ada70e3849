// node:ffi. The engine is a static program, so it offers the functions of native/functions.h and no other libraries.
import { unsupported } from '../errors.ts';
import { type CArgument, host, stringAt } from '../host.ts';

/** Node.js returns these types as a BigInt. */
const WIDE_TYPES = ['i64', 'u64', 'pointer'];

/** A function that the engine lacks throws when it is called, so that the code that declares it can still be loaded. */
function bind(name: string, returns: string | undefined): (...args: CArgument[]) => unknown {
  const call = host.libc[name];
  if (call === undefined)
    return () => {
      throw unsupported(`the C function ${name}`);
    };
  return WIDE_TYPES.includes(returns ?? '') ? (...args) => BigInt(call(...args)) : call;
}

export function dlopen(library: string | null, signatures: Readonly<Record<string, { readonly return?: string }>>) {
  if (library !== null) throw unsupported(`the library ${library}`);
  const functions = Object.entries(signatures).map(([name, signature]) => [name, bind(name, signature.return)]);
  return { functions: Object.fromEntries(functions) as Record<string, unknown> };
}

export function getRawPointer(bytes: ArrayBufferView): bigint {
  return BigInt(host.addressOf(bytes));
}

export function getInt32(address: bigint, offset = 0): number {
  return new DataView(host.memoryAt(address + BigInt(offset), 4)).getInt32(0, true);
}

export function toString(address: bigint): string | null {
  return address === 0n ? null : stringAt(address);
}

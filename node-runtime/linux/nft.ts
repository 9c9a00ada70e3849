// Runs nftables commands, through the nft program, through libnftables or directly over netlink.
import { dlopen, toString } from 'node:ffi';
import { PlumpError } from '../base/errors.ts';
import { SerialQueue } from '../base/serial-queue.ts';
import type { NetworkNamespace } from './netns.ts';
import { runNftDirect } from './nftables/nft-direct.ts';
import { type RunCommand, runCommand } from './run-command.ts';

/**
 * Runs nft(8) commands as one transaction in one network namespace, and returns their output.
 * @throws PlumpError PLUMP_TOOL with nft's error message
 */
export type Nft = (commands: string) => Promise<string>;

const CLOSE_RANGE_CLOEXEC = 4;
/** The first start of nft is slow on a busy machine: it took 20 s on a slow virtual PC. */
const NFT_TIMEOUT_MS = 90_000;

/** The 32-bit image has neither nft nor libnftables. Returns undefined on every other member. */
export function nftWithoutTools(namespace: NetworkNamespace): Nft | undefined {
  return process.arch === 'ia32' ? async (commands) => runNftDirect(namespace, commands) : undefined;
}

/** Uses the program, which starts slowly but holds no memory afterwards. `inside` must run it in the namespace. */
export function nftProgram(inside: RunCommand): Nft {
  // With `-f -`, nft opens /dev/stdin, and that link exists only if something created it at boot.
  return (commands) => inside('nft', ['-f', '/proc/self/fd/0'], { input: commands, timeoutMs: NFT_TIMEOUT_MS });
}

/**
 * Uses libnftables(3), which is loaded for the first command. On a slow machine a command takes 20 ms this way, and
 * 250 ms with the program. The engine is static and cannot load it, so it runs the program if there is one.
 */
export function nftLibrary(namespace: NetworkNamespace): Nft {
  const direct = nftWithoutTools(namespace);
  if (direct) return direct;
  if (process.versions['quickjs'] !== undefined) return nftProgramInOrder(namespace);
  let opened: ((commands: string) => string) | undefined;
  return async (commands) =>
    namespace.run(() => {
      opened ??= openLibrary();
      return opened(commands);
    });
}

/** Like the library, applies the commands in the order of the calls. */
function nftProgramInOrder(namespace: NetworkNamespace): Nft {
  const queue = new SerialQueue();
  const nft = nftProgram((file, args, options) => namespace.run(() => runCommand(file, args, options)));
  return (commands) => queue.run(() => nft(commands));
}

const { functions: libc } = dlopen(null, {
  close_range: { arguments: ['u32', 'u32', 'i32'], return: 'i32' },
});

/** The library opens descriptors without close-on-exec. No child needs to inherit any beyond the standard three. */
function setCloseOnExec(): void {
  if (libc.close_range(3, 0xffff_ffff, CLOSE_RANGE_CLOEXEC) !== 0)
    throw new PlumpError('PLUMP_SYSTEM', 'close_range failed: descriptors of the agent could be inherited');
}

function openLibrary(): (commands: string) => string {
  const { functions: nft } = dlopen('libnftables.so.1', {
    nft_ctx_new: { arguments: ['u32'], return: 'pointer' },
    nft_ctx_buffer_output: { arguments: ['pointer'], return: 'i32' },
    nft_ctx_buffer_error: { arguments: ['pointer'], return: 'i32' },
    nft_ctx_get_output_buffer: { arguments: ['pointer'], return: 'pointer' },
    nft_ctx_get_error_buffer: { arguments: ['pointer'], return: 'pointer' },
    nft_run_cmd_from_buffer: { arguments: ['pointer', 'string'], return: 'i32' },
  });
  // The context's netlink socket stays in the current namespace. Children, including jobs, must not inherit it.
  const context = nft.nft_ctx_new(0);
  setCloseOnExec();
  nft.nft_ctx_buffer_output(context);
  nft.nft_ctx_buffer_error(context);
  return (commands) => {
    const failed = nft.nft_run_cmd_from_buffer(context, commands) !== 0;
    setCloseOnExec();
    const printed = toString(nft.nft_ctx_get_output_buffer(context)) ?? '';
    const stderr = toString(nft.nft_ctx_get_error_buffer(context)) ?? '';
    if (failed) throw new PlumpError('PLUMP_TOOL', `nft: ${stderr.trim() || 'failed'}`);
    return printed;
  };
}

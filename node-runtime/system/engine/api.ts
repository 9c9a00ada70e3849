// The part of Node.js that the engine provides. oxlint.config.ts keeps the agent and the tools within it.

const names = (list: string): string[] => list.split(/\s+/);

/** The names that may be imported from each module. `default` is the module as a whole. */
export const ENGINE_MODULES: Readonly<Record<string, readonly string[]>> = {
  'node:buffer': names('Buffer isUtf8'),
  'node:child_process': names('execFileSync spawn'),
  'node:crypto': names(`createHash createHmac createPrivateKey createPublicKey generateKeyPairSync hash hkdfSync
    randomBytes randomUUID timingSafeEqual`),
  'node:dgram': names('createSocket Socket'),
  'node:dns/promises': names('lookup'),
  'node:events': names('EventEmitter once'),
  'node:ffi': names('dlopen getInt32 getRawPointer toString'),
  'node:fs': names(`accessSync appendFileSync chmodSync chownSync close closeSync constants createReadStream existsSync
    fchmodSync fchownSync fdatasyncSync fstatSync fsyncSync ftruncateSync linkSync lstatSync mkdirSync openSync
    readdirSync readFileSync readlinkSync readSync realpathSync renameSync rmdirSync rmSync statfsSync statSync
    symlinkSync unlinkSync watch writeFileSync writeSync`),
  'node:fs/promises': names('appendFile mkdir open readdir readFile readlink rename rm rmdir stat statfs writeFile'),
  'node:http': names('createServer request'),
  'node:net': names('connect createServer isIP isIPv4 isIPv6 Server Socket'),
  'node:os': names('default constants homedir'),
  'node:path': names('default'),
  'node:process': names('default'),
  'node:readline': names('createInterface'),
  'node:stream': names('Duplex PassThrough Readable Transform Writable'),
  'node:stream/consumers': names('buffer json text'),
  'node:stream/promises': names('finished pipeline'),
  'node:timers/promises': names('setImmediate setTimeout'),
  'node:tty': names('isatty'),
  'node:util': names('getSystemErrorMessage getSystemErrorName parseArgs'),
  'node:zlib': names('crc32'),
};

/** The properties of `os` that may be used. */
export const ENGINE_OS = names(`availableParallelism constants getPriority homedir hostname machine networkInterfaces
  release setPriority tmpdir totalmem uptime version`);

/** Properties of `process` that the engine lacks. */
export const MISSING_OF_PROCESS = names(
  'chdir emitWarning execArgv execPath getegid getgroups hrtime ppid resourceUsage setgid setuid',
);

/** Globals of Node.js that the engine lacks. */
export const MISSING_GLOBALS = names(`atob Blob btoa console DOMException Event EventTarget fetch Float16Array Intl
  MessageChannel ReadableStream structuredClone Temporal TextDecoder TextEncoder WebAssembly WebSocket WritableStream`);

/** Methods of recent ECMAScript that neither QuickJS nor language.ts has. */
export const MISSING_METHODS =
  names(`fromBase64 fromHex getOrInsert getOrInsertComputed isDisjointFrom isError isSupersetOf
  sumPrecise symmetricDifference toBase64 toHex transferToFixedLength`);

/** The layer itself, and the code that never runs on it because it serves heads, migrations or browsers. */
export const NOT_ON_THE_ENGINE = names(`common/base/free-now.ts system/engine/** system/linux/files/durable.ts
  network/rpc/compressed-stream.ts tools/head/** tools/serve/** tools/web/** tools/client/store/** package-hook.ts
  tools/commands/cluster/{installed-agent,key-write,resolve-peers}.ts tools/commands/sweeps/** tools/commands/slurm/**`).map(
  (pattern) => `node-runtime/${pattern}`,
);

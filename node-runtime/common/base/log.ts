// Structured logging, as JSON lines or as readable text.

/** The common subset of syslog's levels. */
export type Level = 'debug' | 'info' | 'warn' | 'error';

/** The structured fields of a log record. They must be plain JSON values. */
export type Fields = Record<string, unknown>;

/** A logger, which is always passed in. `child` returns one that adds fields to every record. */
export interface Log {
  debug(message: string, fields?: Fields): void;
  info(message: string, fields?: Fields): void;
  warn(message: string, fields?: Fields): void;
  error(message: string, fields?: Fields): void;
  child(fields: Fields): Log;
}

const RANK: Record<Level, number> = { debug: 0, info: 1, warn: 2, error: 3 };

/** The destination and format of a log. */
export interface LogOptions {
  write(line: string): void;
  /** Records below this level are dropped. */
  level?: Level;
  /** Writes readable lines for a terminal instead of one JSON object per line. */
  readable?: boolean;
  /** Wall clock in milliseconds since 1970. */
  wall(): number;
}

/** Creates a logger that adds `fields` to every record. */
export function makeLog(options: LogOptions, fields: Fields = {}): Log {
  const minRank = RANK[options.level ?? 'info'];
  const write = (level: Level, message: string, more: Fields = {}) => {
    if (RANK[level] < minRank) return;
    const time = new Date(options.wall()).toISOString();
    const all = { ...fields, ...more };
    options.write(
      options.readable ? readable(time, level, message, all) : JSON.stringify({ time, level, message, ...all }),
    );
  };
  return {
    debug: (message, more) => write('debug', message, more),
    info: (message, more) => write('info', message, more),
    warn: (message, more) => write('warn', message, more),
    error: (message, more) => write('error', message, more),
    child: (more) => makeLog(options, { ...fields, ...more }),
  };
}

function readable(time: string, level: Level, message: string, fields: Fields): string {
  const rest = Object.entries(fields).map(
    ([key, value]) => ` ${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  );
  return `${time.slice(11, 23)} ${level.padEnd(5)} ${message}${rest.join('')}`;
}

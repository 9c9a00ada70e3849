// Reads which PIDs this machine uses, and keeps the position of its PID ranges for the next agent.
import { readdirSync } from 'node:fs';
import type { Clock } from '../../../common/base/clock.ts';
import { integer } from '../../../common/base/decoder.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import { readPidMax } from '../../../system/linux/process/pid-max.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { loadState, saveState } from '../../../system/linux/files/state-file.ts';
import { MAX_PID } from '../../../common/model/job/job-spec.ts';
import type { OwnPids, PidSpace } from '../core/start/pid-ranges.ts';

/** Processes that are newer than the list are close to the kernel's counter, which ranges avoid anyway. */
const MAX_LIST_AGE_MS = 1000;

export class MachinePids implements PidSpace {
  readonly #file: string;
  readonly #clock: Clock;
  readonly #log: Log;
  #position: number;
  #inUse: readonly number[] = [];
  #listedAt = Number.NEGATIVE_INFINITY;

  constructor(file: string, clock: Clock, log: Log) {
    this.#file = file;
    this.#clock = clock;
    this.#log = log;
    this.#position = loadState(file, integer(0, MAX_PID), log) ?? Math.floor(Math.random() * MAX_PID);
  }

  get position(): number {
    return this.#position;
  }

  set position(position: number) {
    this.#position = position;
    try {
      saveState(this.#file, position);
    } catch (error) {
      this.#log.warn(`cannot save the position of the PID ranges: ${messageOf(error)}`);
    }
  }

  own(): OwnPids {
    if (this.#clock.now() - this.#listedAt > MAX_LIST_AGE_MS) {
      this.#inUse = readdirSync('/proc').map(Number).filter(Number.isInteger);
      this.#listedAt = this.#clock.now();
    }
    const last = Number(readText('/proc/loadavg').split(' ').at(-1));
    return { max: readPidMax(), last, inUse: this.#inUse };
  }
}

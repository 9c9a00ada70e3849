// Tells whether a keyboard or mouse was used. It looks only at the types of events, never at which key was pressed.
import { closeSync, constants, openSync, readdirSync, readSync } from 'node:fs';
import { POINTER_BYTES } from '../../../system/linux/pointers.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

/** Event types of linux/input-event-codes.h. */
const [EV_KEY, EV_REL, EV_ABS, EV_REP] = [0x01, 0x02, 0x03, 0x14];
/** A struct input_event has two longs for its time, and then its type, code and value. */
const TYPE_OFFSET = 2 * POINTER_BYTES;
const EVENT_BYTES = TYPE_OFFSET + 8;
const EVENTS_PER_READ = 256;

/** The evdev devices of this machine. Reading them takes no event away from the desktop or the console. */
export class InputDevices implements Disposable {
  readonly #root: string;
  /** The descriptor of each known device, or undefined if the device is neither keyboard nor mouse. */
  readonly #devices = new Map<string, number | undefined>();
  readonly #buffer = Buffer.alloc(EVENTS_PER_READ * EVENT_BYTES);

  /** @param root the directory that contains dev/ and sys/ */
  constructor(root = '') {
    this.#root = root;
    this.#scan();
  }

  [Symbol.dispose](): void {
    for (const name of this.#devices.keys()) this.#forget(name);
  }

  /** Returns whether there was input since the last call. A new device counts: a wireless one connects when used. */
  wasUsed(): boolean {
    let isUsed = this.#scan();
    for (const [name, fd] of this.#devices) if (fd !== undefined && this.#drain(name, fd)) isUsed = true;
    return isUsed;
  }

  /** Returns whether a keyboard or mouse has appeared. */
  #scan(): boolean {
    const names = this.#names();
    for (const name of this.#devices.keys()) if (!names.includes(name)) this.#forget(name);
    const added = names.filter((name) => !this.#devices.has(name));
    for (const name of added) this.#devices.set(name, this.#open(name));
    return added.some((name) => this.#devices.get(name) !== undefined);
  }

  #names(): string[] {
    try {
      return readdirSync(`${this.#root}/dev/input`).filter((name) => name.startsWith('event'));
    } catch {
      return [];
    }
  }

  /** Keyboards repeat, and mice have buttons and axes. That leaves out power buttons, switches and accelerometers. */
  #open(name: string): number | undefined {
    const types = Number.parseInt(readText(`${this.#root}/sys/class/input/${name}/device/capabilities/ev`), 16);
    const has = (type: number) => (types & (1 << type)) !== 0;
    if (!has(EV_KEY) || ![EV_REP, EV_REL, EV_ABS].some(has)) return undefined;
    try {
      return openSync(`${this.#root}/dev/input/${name}`, constants.O_RDONLY | constants.O_NONBLOCK);
    } catch {
      return undefined;
    }
  }

  /** Other events, such as those of a keyboard's LEDs, come from programs. */
  #drain(name: string, fd: number): boolean {
    let isUsed = false;
    try {
      for (let length; (length = readSync(fd, this.#buffer)) > 0; this.#buffer.fill(0))
        for (let at = TYPE_OFFSET; at < length; at += EVENT_BYTES)
          isUsed ||= [EV_KEY, EV_REL, EV_ABS].includes(this.#buffer.readUInt16LE(at));
    } catch (error) {
      // The device was unplugged. The next scan opens whichever device has its name then.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#forget(name);
    }
    return isUsed;
  }

  #forget(name: string): void {
    const fd = this.#devices.get(name);
    if (fd !== undefined) closeSync(fd);
    this.#devices.delete(name);
  }
}

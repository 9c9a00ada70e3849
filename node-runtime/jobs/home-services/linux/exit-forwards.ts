// Manages the TCP port forwards of slirp4netns, the NAT for a home's jobs, through its API socket.
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { type Clock, sleep } from '../../../common/base/clock.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { PublishedPort } from '../../../common/model/job/guest-ops.ts';

/** The address inside the namespace to which slirp4netns forwards connections. */
const INNER_ADDRESS = '192.0.2.100';
const MAX_RETRIES = 50;
const RETRY_DELAY_MS = 100;

interface Forward {
  readonly id: number;
  readonly host_addr: string;
  readonly host_port: number;
}

interface Entries {
  readonly entries?: readonly Forward[];
}

export class ExitForwards {
  readonly #socket: string;
  readonly #clock: Clock;

  constructor(socket: string, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /** @throws PlumpError PLUMP_REFUSED if the port is taken */
  async add({ address = '0.0.0.0', port }: PublishedPort): Promise<void> {
    if ((await this.#list()).some((forward) => forward.host_port === port && forward.host_addr === address)) return;
    const added = await this.#request('add_hostfwd', {
      proto: 'tcp',
      host_addr: address,
      host_port: port,
      guest_addr: INNER_ADDRESS,
      guest_port: port,
    });
    if ('error' in added) throw new PlumpError('PLUMP_REFUSED', `port ${port} of home is taken`);
  }

  async remove({ port }: PublishedPort): Promise<void> {
    for (const { id, host_port } of await this.#list())
      if (host_port === port) await this.#request('remove_hostfwd', { id });
  }

  async #list(): Promise<readonly Forward[]> {
    // Debian 12's version returns the entries at the top level, although its manual puts them below `return`.
    const answer = (await this.#request('list_hostfwd')) as Entries & { return?: Entries };
    const { entries } = answer.return ?? answer;
    if (!entries) throw new PlumpError('PLUMP_SYSTEM', 'slirp4netns did not list its port forwards');
    return entries;
  }

  /** The API takes one request per connection. The call retries, because slirp4netns may still be starting. */
  async #request(execute: string, args?: object): Promise<object> {
    for (let i = 0; ; i++) {
      try {
        const socket = connect(this.#socket);
        socket.end(JSON.stringify(args ? { execute, arguments: args } : { execute }));
        return (await json(socket)) as object;
      } catch (cause) {
        if (i === MAX_RETRIES)
          throw new PlumpError('PLUMP_SYSTEM', `slirp4netns does not answer on ${this.#socket}`, { cause });
        await sleep(this.#clock, RETRY_DELAY_MS);
      }
    }
  }
}

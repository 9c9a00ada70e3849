// Builds the list of members that the other services read. They read it many times a second, and it rarely changes.
import type { Clock } from '../../../common/base/clock.ts';
import type { MemberEntry, NodeView } from '../../../common/model/member/member.ts';
import type { OwnEntry } from './own-entry.ts';
import type { Peer, PeerTable } from './peer-table.ts';

interface Listed {
  readonly entry: MemberEntry;
  readonly left: boolean;
  readonly changes: number;
  readonly views: readonly NodeView[];
}

export class MemberViews {
  readonly #clock: Clock;
  readonly #ofPeer = new WeakMap<Peer, NodeView>();
  #listed: Listed | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of({ entry, left }: OwnEntry, table: PeerTable): readonly NodeView[] {
    const { changes } = table;
    const before = this.#listed;
    if (before?.entry === entry && before.left === left && before.changes === changes) return before.views;
    const own: NodeView = { ...withAddresses(entry), state: left ? 'left' : 'alive', self: true, silentMs: 0 };
    const views = [own, ...[...table.all()].map((peer) => this.#ofPeer.get(peer) ?? this.#create(peer))];
    this.#listed = { entry, left, changes, views };
    return views;
  }

  #create(peer: Peer): NodeView {
    const clock = this.#clock;
    const view = {
      ...withAddresses(peer.entry),
      state: peer.state,
      self: false,
      get silentMs() {
        return Math.round(clock.now() - peer.heard);
      },
    };
    this.#ofPeer.set(peer, view);
    return view;
  }
}

function withAddresses(entry: MemberEntry): MemberEntry & Pick<NodeView, 'addresses'> {
  return { ...entry, addresses: entry.endpoints.map(({ address }) => address) };
}

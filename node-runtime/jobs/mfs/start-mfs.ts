// Starts both ends of /mfs on this member: the mount and the file server.
import { existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { MFS_PROGRAM } from '../../system/linux/process/native-program.ts';
import { type Claim, type Confirmation, MFS } from '../../common/model/mfs.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';
import { AnonymousIds } from './anonymous-ids.ts';
import { confirmedUser, type HomeJob } from './core/rights.ts';
import { FileServer } from './file-server.ts';
import { type MountDeps, mountMfs, mountScratch } from './mount-mfs.ts';
import type { Shares } from './shares.ts';

export interface MfsDeps extends MountDeps {
  readonly overlay: Pick<Overlay, 'listenTcp'> & { readonly self: { readonly overlay: string } };
  readonly shares: Shares;
  /** Replaces the installed program. */
  readonly program?: string;
}

/** How this member reaches homes. */
export interface MfsHomes {
  /** The jobs of this home. */
  jobs(): readonly HomeJob[];
  ask(home: string, claim: Claim): Promise<Confirmation>;
}

export interface Mfs extends AsyncDisposable {
  /** Answers a file server that asks this home about a caller. @throws PlumpError PLUMP_DENIED */
  readonly confirm: (server: string, claim: Claim) => Confirmation;
}

/** A member works without /mfs, so a failure is only logged. A 32-bit node lacks the program. */
export async function startMfs(deps: MfsDeps, homes: MfsHomes): Promise<Mfs> {
  const { overlay, shares, log, program = MFS_PROGRAM } = deps;
  const self = overlay.self.overlay;
  const parts = new AsyncDisposableStack();
  const confirm = (server: string, claim: Claim): Confirmation => {
    const user = confirmedUser(self, homes.jobs(), claim);
    // The key is stored on first use, and a full disk must not lock a home's users out of its own files.
    return { homeKey: server === self ? '0'.repeat(32) : shares.homeKeyAt(server), ...(user && { user }) };
  };
  const start = async () => {
    mkdirSync(MFS.run, { recursive: true, mode: 0o700 });
    if (shares.hasScratch) mountScratch();
    const ids = shares.hasScratch ? new AnonymousIds(`${MFS.run}/ids.json`) : undefined;
    const server = new FileServer({
      ...deps,
      self,
      program: path.join(path.dirname(program), 'homefs'),
      listenTcp: (...args) => overlay.listenTcp(...args),
      confirm: async (home, claim) => (home === self ? confirm(self, claim) : await askMember(home, claim)),
      anonymousId: ids && ((homeKey, uid) => ids.of(homeKey, uid)),
    });
    parts.use(server);
    parts.use(await mountMfs(program, deps));
  };
  const askMember = (home: string, claim: Claim) => {
    if (deps.members().some((member) => member.overlay === home)) return homes.ask(home, claim);
    throw new PlumpError('PLUMP_UNREACHABLE', `${home} is not a member`);
  };
  if (existsSync(program))
    await start().catch((error: unknown) => log.warn('cannot start /mfs', { error: messageOf(error) }));
  return { confirm, [Symbol.asyncDispose]: () => parts.disposeAsync() };
}

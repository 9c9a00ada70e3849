// The image settings of a member server whose test expects no images.
import type { ImageServerDeps } from '#runtime/network/rpc/image-server.ts';

const unexpected = () => Promise.reject(new Error('this test expects no images'));

export const NO_IMAGES: Omit<ImageServerDeps, 'log'> = {
  images: {
    admit: unexpected,
    receiveShim: unexpected,
    receiveRound: unexpected,
    receiveMemory: unexpected,
    receive: unexpected,
  },
  lanPathTo: () => ({ addresses: [], port: 0 }),
};

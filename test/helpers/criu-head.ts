import { imageOf } from '#runtime/criu/wire/encode.ts';

/** What an image of CRIU begins with, whatever is in it. */
export const CRIU_HEAD = imageOf(0, []);

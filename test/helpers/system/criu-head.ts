// The header that every CRIU image starts with, for tests.

import { imageOf } from '#runtime/system/criu/wire/encode.ts';

export const CRIU_HEAD = imageOf(0, []);

// node:util.
import { errnoName, errnoText } from '../errors.ts';

export { parseArgs } from '@pkgjs/parseargs';

export const getSystemErrorName = (negativeErrno: number) => errnoName(-negativeErrno);
export const getSystemErrorMessage = (negativeErrno: number) => errnoText(-negativeErrno);

/** node-ssdp builds its classes with this. */
export function inherits(child: { prototype: object }, parent: { prototype: object }): void {
  Object.setPrototypeOf(child.prototype, parent.prototype);
}

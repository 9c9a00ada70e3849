// Guesses through which of a head's interfaces the other PCs are reached.
import { existsSync } from 'node:fs';
import { isEthernetLike } from '../../../system/linux/net/ethernet-like.ts';
import { lanInterfaces } from '../../../system/linux/net/lan-interfaces.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { unaddressedNics } from './unusable-nics.ts';

/** Whether PCs are likely to be plugged into it, which excludes Wi-Fi and the bridges of containers. */
export function isWired(name: string): boolean {
  return isEthernetLike(name) && !existsSync(`/sys/class/net/${name}/wireless`);
}

/** Returns the wired interfaces that have a cable, or else the wireless ones. One that leads to a router is last. */
export function likelyNics(): string[] {
  const addressed = [...new Set(lanInterfaces().map(({ name }) => name))];
  const wired = [...addressed.filter(isWired), ...unaddressedNics(addressed)];
  const routes = readText('/proc/net/route');
  const hasDefaultRoute = (name: string) => Number(routes.includes(`\n${name}\t00000000\t`));
  const likely = wired.length > 0 ? wired : addressed.filter((name) => isEthernetLike(name));
  return likely.toSorted((a, b) => hasDefaultRoute(a) - hasDefaultRoute(b));
}

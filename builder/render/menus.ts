// Renders the boot menu for each boot loader from the templates in rootfs/boot.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import Handlebars from 'handlebars';
import type { BootMenu } from '../plan/boot-menu.ts';

/** The template of each generated configuration file. */
const MENU_TEMPLATES = {
  isolinux: 'isolinux.cfg.hbs',
  grub: 'grub.cfg.hbs',
  grubNet: 'grub-net.cfg.hbs',
  pxelinux: 'pxelinux.cfg.hbs',
  ipxe: 'plumpos.ipxe.hbs',
  dnsmasq: 'dnsmasq.conf.example.hbs',
} as const;

export type MenuForm = keyof typeof MENU_TEMPLATES;

const templates = path.resolve(import.meta.dirname, '../../rootfs/boot');

/** Fills in one template. A placeholder that the menu does not define throws instead of rendering as empty. */
export function renderMenu(form: MenuForm, menu: BootMenu): string {
  const source = readFileSync(path.join(templates, MENU_TEMPLATES[form]), 'utf8');
  return Handlebars.compile(source, { noEscape: true, strict: true })({ ...menu, tenths: menu.timeoutSeconds * 10 });
}

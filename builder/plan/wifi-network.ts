// Checks the name and the passphrase of `build --wifi`, and turns them into a sealed configuration of wpa_supplicant.
import { createHmac, pbkdf2Sync } from 'node:crypto';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { NONCE_BYTES, sealText } from '#runtime/common/model/sealed-text.ts';
import type { BuildOptions } from './build-options.ts';

const MAX_SSID_BYTES = 32;
const RAW_KEY = /^[\da-f]{64}$/i;

/** @throws PlumpError PLUMP_USAGE */
export function checkWifi({ wifi, 'no-key': hasNoKey }: Pick<BuildOptions, 'wifi' | 'no-key'>): void {
  if (wifi === undefined) return;
  if (hasNoKey)
    throw new PlumpError('PLUMP_USAGE', '--wifi and --no-key exclude each other', {
      hint: 'a node needs the cluster key to read the sealed passphrase',
    });
  if (wifi === '' || Buffer.byteLength(wifi) > MAX_SSID_BYTES)
    throw new PlumpError('PLUMP_USAGE', `--wifi takes the name of a network, which has 1 to ${MAX_SSID_BYTES} bytes`);
}

/**
 * Returns the configuration for WPA2 and WPA3, or for an open network if the passphrase is empty. All texts are written
 * in hexadecimal, so that no character needs quoting.
 * @throws PlumpError PLUMP_INPUT, whose message does not contain the passphrase
 */
export function supplicantConfig(ssid: string, passphrase: string): string {
  const lines = [`ssid=${Buffer.from(ssid).toString('hex')}`, 'scan_ssid=1', ...keyLines(ssid, passphrase)];
  // sae_pwe=2 allows both ways of deriving the WPA3 key, of which 6 GHz networks accept only the newer.
  return `sae_pwe=2\nnetwork={\n${lines.join('\n')}\n}\n`;
}

function keyLines(ssid: string, passphrase: string): string[] {
  if (passphrase === '') return ['key_mgmt=NONE'];
  if (RAW_KEY.test(passphrase)) return ['key_mgmt=WPA-PSK WPA-PSK-SHA256', 'ieee80211w=1', `psk=${passphrase}`];
  const bytes = Buffer.from(passphrase);
  if (/[\p{Cc}\ufffd]/u.test(passphrase))
    throw new PlumpError('PLUMP_INPUT', 'the Wi-Fi passphrase has a control character, or is not UTF-8');
  if (bytes.length < 8 || bytes.length > 63)
    throw new PlumpError('PLUMP_INPUT', `a Wi-Fi passphrase has 8 to 63 bytes, and this one has ${bytes.length}`);
  // IEEE 802.11, annex J.4.
  const psk = pbkdf2Sync(bytes, ssid, 4096, 32, 'sha1').toString('hex');
  return ['key_mgmt=WPA-PSK WPA-PSK-SHA256 SAE', 'ieee80211w=1', `psk=${psk}`, `sae_password=${bytes.toString('hex')}`];
}

/** The nonce is derived from the text, so that equal inputs give an equal image. */
export function sealedConfig(secret: Uint8Array, config: string): string {
  const nonce = createHmac('sha256', secret).update(`plumpos wifi nonce\n${config}`).digest().subarray(0, NONCE_BYTES);
  return sealText(secret, Buffer.from(config), nonce).trim();
}

// Reads the temperatures of the CPU and of ACPI's thermal zones.
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { readText } from '../../../system/linux/files/read-text.ts';
import type { Sensor } from '../core/condition.ts';

const CPU_DRIVERS = ['coretemp', 'k10temp', 'k8temp', 'zenpower', 'via_cputemp'];
/** Firmware reports values such as 0 or 255 for a sensor that is not connected, and for a missing limit. */
const [MAX_C, MIN_CRITICAL_C] = [150, 60];

/** @param sysfs replaced in tests */
export function readSensors(sysfs: string = '/sys/class'): Sensor[] {
  const cpus = entries(path.join(sysfs, 'hwmon'))
    .filter((chip) => CPU_DRIVERS.includes(read(`${chip}/name`)))
    .flatMap((chip) => {
      const inputs = entries(chip).filter((file) => /\/temp\d+_input$/.test(file));
      // The first sensor stands for the package. Reading the others would wake every core.
      const wanted = inputs.includes(`${chip}/temp1_input`) ? [`${chip}/temp1_input`] : inputs;
      // A CPU only throttles at its own limit, where some laptops work for hours. ACPI's limit switches the PC off.
      return wanted.flatMap((input) => sensor(true, input, undefined));
    });
  // The zones also appear in hwmon, but without their limits.
  const zones = entries(path.join(sysfs, 'thermal'))
    .filter((zone) => read(`${zone}/type`) === 'acpitz')
    .flatMap((zone) => {
      const trip = entries(zone).find((file) => /\/trip_point_\d+_type$/.test(file) && read(file) === 'critical');
      return sensor(false, `${zone}/temp`, trip?.replace(/type$/, 'temp'));
    });
  return [...cpus, ...zones];
}

function sensor(isCpu: boolean, input: string, limit: string | undefined): Sensor[] {
  const [celsius = 0, critical = 0] = [input, limit].map((file) =>
    file === undefined ? 0 : Number(read(file)) / 1000,
  );
  const criticalC = critical >= MIN_CRITICAL_C && critical < MAX_C ? Math.round(critical) : undefined;
  return celsius > 0 && celsius < MAX_C ? [{ isCpu, celsius: Math.round(celsius), criticalC }] : [];
}

function entries(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).map((name) => path.join(directory, name)) : [];
}

function read(file: string): string {
  return readText(file).trim();
}

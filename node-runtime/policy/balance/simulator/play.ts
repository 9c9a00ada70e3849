// Runs a scenario with one of the two balancing rules.
import { Balancer } from '../core/balancer.ts';
import { BALANCE } from '../core/settings.ts';
import { MosixAgent } from './mosix-agent.ts';
import type { Scenario } from './scenario.ts';
import type { SimResult } from './sim-result.ts';
import { Simulation } from './simulation.ts';

/** Runs a scenario with the PlumpOS balancer. The same seed gives the same result. */
export function playPlumpos(scenario: Scenario, seed: number): SimResult {
  return new Simulation(scenario, (deps) => new Balancer({ ...deps, settings: BALANCE }), seed).run();
}

/** Runs a scenario with the MOSIX rule. */
export function playMosix(scenario: Scenario, seed: number): SimResult {
  return new Simulation(scenario, (deps) => new MosixAgent(deps), seed).run();
}

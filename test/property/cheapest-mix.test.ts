// Compares the cheapest instance mix with an exhaustive search on small cases. The cost and feasibility must agree, and
// an invalid solver result must be detected.

import { describe, expect, it } from 'vitest';
import {
  buildMixOffers,
  cheapestMix,
  type MixOffer,
  type MixPart,
  type MixRequirements,
  mixCostUsd,
  unmetRequirements,
} from '../../bootstrap/cheapest-mix.ts';
import { bundledPriceTables } from '../../bootstrap/prices/table.ts';
import { solveIntegerProgram } from '../../node/adapters/integer-program.ts';
import { cases, fc } from '../support/fast-check.ts';
import { SEED } from '../support/swarm/core-arbitraries.ts';

const MACHINES_MAX = 3;
const regionKeys = ['aws:east', 'gce:east', 'gce:west'] as const;

const offer: fc.Arbitrary<MixOffer> = fc
  .record({
    place: fc.constantFrom(...regionKeys),
    market: fc.constantFrom('on-demand' as const, 'spot' as const),
    cores: fc.constantFrom(1, 2, 4),
    endpointsMax: fc.integer({ min: 0, max: 3 }),
    // Whole cents, so that costs are either equal or differ by more than the solver's tolerance.
    usdPerMachine: fc.integer({ min: 1, max: 50 }).map((cents) => cents / 100),
    usdPerEndpoint: fc.integer({ min: 0, max: 20 }).map((cents) => cents / 100),
  })
  .map(({ place, ...rest }) => {
    const [cloud, region] = place.split(':') as [string, string];
    return { ...rest, cloud, region, machineType: 'any' };
  });
const requirementsArbitrary: fc.Arbitrary<MixRequirements> = fc.record({
  cores: fc.nat(9),
  endpoints: fc.nat(6),
  areas: fc.array(
    fc.record({
      name: fc.constant('area'),
      regions: fc.subarray([...regionKeys], { minLength: 1 }),
      cores: fc.nat(4),
      endpoints: fc.nat(3),
    }),
    { maxLength: 2 },
  ),
  spotPercentMax: fc.constantFrom(0, 33, 50, 100),
  machinesMax: fc.integer({ min: 1, max: MACHINES_MAX }),
});

/** Tries every instance and endpoint count for every offer. Returns the lowest cost, or null if no mix is feasible. */
function exhaustiveMinCost(offers: readonly MixOffer[], requirements: MixRequirements): number | null {
  let best: number | null = null;
  const parts: MixPart[] = [];
  const visit = (index: number, machinesLeft: number): void => {
    const each = offers[index];
    if (each === undefined) {
      if (unmetRequirements(parts, requirements).length === 0) best = Math.min(best ?? Number.POSITIVE_INFINITY, mixCostUsd(parts));
      return;
    }
    for (let machines = 0; machines <= machinesLeft; machines++) {
      for (let endpoints = 0; endpoints <= machines * each.endpointsMax; endpoints++) {
        parts.push({ offer: each, machines, endpoints });
        visit(index + 1, machinesLeft - machines);
        parts.pop();
      }
    }
  };
  visit(0, requirements.machinesMax);
  return best;
}

describe('the cheapest mix', () => {
  it('has the same cost as the best mix of an exhaustive search', async () => {
    await fc.assert(
      fc.property(fc.array(offer, { minLength: 1, maxLength: 4 }), requirementsArbitrary, async (offers, requirements) => {
        const best = exhaustiveMinCost(offers, requirements);
        const mix = await cheapestMix(offers, requirements, solveIntegerProgram);
        if (best === null) {
          expect(mix).toMatchObject({ ok: false, problems: [{ code: 'QUILT_MIX_NONE' }] });
          return;
        }
        if (!mix.ok) throw new Error(JSON.stringify(mix.problems));
        expect(mix.value.totalUsd).toBeCloseTo(best, 6);
        expect(unmetRequirements(mix.value.parts, requirements)).toEqual([]);
      }),
      cases(200, SEED),
    );
  });

  const baseRequirements: MixRequirements = { cores: 4, endpoints: 2, areas: [], spotPercentMax: 0, machinesMax: 10 };
  const singleOffer: MixOffer = {
    cloud: 'aws',
    region: 'east',
    machineType: 'any',
    market: 'on-demand',
    cores: 2,
    endpointsMax: 5,
    usdPerMachine: 1,
    usdPerEndpoint: 0.1,
  };

  it("verifies the solver's result", async () => {
    for (const values of [{ m0: 1, e0: 2 }, { m0: 2, e0: 1 }, { m0: 11, e0: 2 }, { m0: 2, e0: 11 }, { m0: -2, e0: 2 }, {}]) {
      const mix = await cheapestMix([singleOffer], baseRequirements, async () => ({ ok: true, value: new Map(Object.entries(values)) }));
      expect(mix).toMatchObject({ ok: false, problems: [{ code: 'QUILT_MIX_SOLVER' }] });
    }
  });

  it('reports an area that has no offers', async () => {
    const areas = [{ name: 'the west', regions: ['gce:west'], cores: 1, endpoints: 0 }];
    const mix = await cheapestMix([singleOffer], { ...baseRequirements, areas }, solveIntegerProgram);
    expect(mix).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_MIX_NONE', message: expect.stringContaining('the west (gce:west)') }],
    });
    expect(await cheapestMix([], baseRequirements, solveIntegerProgram)).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_MIX_NONE' }],
    });
  });

  it.each([
    ['a spot limit of 12.5 %', { spotPercentMax: 12.5 }],
    ['half a core', { cores: 0.5 }],
    ['a negative endpoint count', { endpoints: -1 }],
    ['NaN', { machinesMax: Number.NaN }],
  ])('rejects %s', async (_title, changes) => {
    expect(await cheapestMix([singleOffer], { ...baseRequirements, ...changes }, solveIntegerProgram)).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_MIX_NEED' }],
    });
  });

  it('builds offers from the price tables: only the given regions, no shared-core types, and spot only with a price', () => {
    const init = {
      regions: ['aws:eu-west-1', 'gce:us-central1'],
      runS: 3600,
      endpointsPerCore: 100,
    };
    const offers = buildMixOffers(bundledPriceTables(), init);
    expect(new Set(offers.map(({ cloud, region }) => `${cloud}:${region}`))).toEqual(new Set(init.regions));
    expect(offers.filter(({ machineType, market }) => /^(t3|e2-medium)/.test(machineType) || market === 'spot')).toEqual([]);
    const large = offers.find(({ machineType }) => machineType === 'c5.large');
    expect(large).toMatchObject({ cores: 2, endpointsMax: 200 });
    expect(large?.usdPerMachine).toBeCloseTo(0.096 + 0.005 + (8 * 0.088) / 730, 12);
    expect(large?.usdPerEndpoint).toBeCloseTo(((230_000 / 8) * 3600 * 0.09) / 1e9, 12);
  });

  it('returns a problem when the integer program cannot be parsed', async () => {
    expect(await solveIntegerProgram('Minim nonsense')).toMatchObject({ ok: false, problems: [{ code: 'QUILT_SOLVER_FAILED' }] });
  });
});

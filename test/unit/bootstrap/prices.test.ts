// Tests the price tables and cost estimates. The bundled tables must be consistent, estimates must match a manual
// calculation, and a missing price must be reported and rejected instead of guessed.

import { describe, expect, it } from 'vitest';
import { bundledPriceTables, type PublicPrices, parsePriceTable, withPublicPrices } from '../../../bootstrap/prices/table.ts';
import { quoteInstance } from '../../../bootstrap/prices/upper-bound.ts';
import { type CostInput, checkCostLimit, estimateCost, instanceRate, lifetimeWithinBudgetS } from '../../../bootstrap/prices.ts';

const table = {
  provider: 'nimbus',
  asOf: '2026-01-31',
  currency: 'USD',
  source: 'a test',
  note: '',
  regions: [{ region: 'here', egressUsdPerGB: 0.1, addressUsdPerHour: 0.01 }],
  machines: [
    { region: 'here', machineType: 'small', vcpus: 2, memoryGiB: 4, networkGbitS: 1, onDemandUsdPerHour: 0.36, spotUsdPerHour: 0.1 },
    { region: 'here', machineType: 'large', vcpus: 4, memoryGiB: 8, networkGbitS: 1, onDemandUsdPerHour: 0.72 },
  ],
};
const parsed = parsePriceTable(table);
const tables = new Map([['nimbus', parsed]]);

const costInput = (requestChanges: Partial<CostInput['request']> = {}, changes: Partial<CostInput> = {}): CostInput => ({
  cloud: 'nimbus',
  runS: 1800,
  endpoints: 0,
  request: { region: 'here', machineTypes: ['small'], count: 10, markets: ['on-demand'], address: 'none', ...requestChanges },
  ...changes,
});
const firstLineOf = (input: CostInput) => estimateCost(tables, [input]).lines[0];

describe('the bundled tables', () => {
  it('parse, are named after their provider, and state their date and source', () => {
    expect([...bundledPriceTables().keys()].sort()).toEqual(['aws', 'gce', 'k8s', 'local', 'openstack', 'rackspace', 'ssh']);
    for (const { asOf, source, note, regions } of bundledPriceTables().values()) {
      for (const day of [asOf, ...regions.map((region) => region.asOf ?? asOf)])
        expect(Date.parse(day)).toBeLessThan(Date.parse('2027-01-01'));
      expect(source).toMatch(/https:|^none: /);
      expect(note.length).toBeGreaterThan(40);
    }
  });

  it('have upper bounds well above every price that they list, and a baseline for every type that --mix offers', () => {
    for (const table of bundledPriceTables().values()) {
      const unlisted = { ...table, machines: table.machines.map((each) => ({ ...each, region: 'elsewhere' })) };
      for (const { region, machineType, onDemandUsdPerHour, isNamedOnly } of table.machines) {
        expect(quoteInstance(unlisted, region, machineType)?.price.onDemandUsdPerHour, machineType).toBeGreaterThan(
          1.5 * onDemandUsdPerHour,
        );
        if (!isNamedOnly) expect(table.network?.baselineGbitS).toHaveProperty([machineType]);
      }
    }
  });

  it('price the instances of the README example', () => {
    const request = {
      region: 'eu-central-1',
      machineTypes: ['c7i.xlarge'],
      count: 8,
      markets: ['on-demand'] as const,
      address: 'ephemeral' as const,
    };
    const { expectedUsd } = estimateCost(bundledPriceTables(), [{ cloud: 'aws', request, runS: 3600, endpoints: 0 }]);
    expect(expectedUsd).toBeCloseTo(8 * (0.2037 + 0.005 + (8 * 0.0952) / 730), 5);
  });

  it('price traffic and addresses in every region that has instances', () => {
    for (const { machines, regions } of bundledPriceTables().values())
      for (const { region } of machines) expect(regions.map((each) => each.region)).toContain(region);
  });

  // A price that includes the discount for sustained use is 20 % lower, and only some families have that discount.
  it('have the same regional surcharge for all machine types of GCE', () => {
    const machines = bundledPriceTables().get('gce')?.machines ?? [];
    const iowaPriceOf = (type: string) =>
      machines.find((each) => each.region === 'us-central1' && each.machineType === type)?.onDemandUsdPerHour;
    for (const [region, members] of Map.groupBy(machines, (each) => each.region)) {
      const surcharges = members.map(
        ({ machineType, onDemandUsdPerHour }) => onDemandUsdPerHour / (iowaPriceOf(machineType) ?? Number.NaN),
      );
      expect(Math.max(...surcharges) / Math.min(...surcharges), region).toBeLessThan(1.1);
    }
  });

  it.each([
    ...['c7i-flex.large', 'm7i-flex.large', 't3.micro', 't3.small', 't4g.micro', 't4g.small', 'c7g.large'].flatMap((type) => [
      ['aws', 'us-east-1', type],
      ['aws', 'eu-central-1', type],
    ]),
    ['gce', 'us-central1', 't2a-standard-4'],
    ['gce', 'europe-west3', 'c4a-standard-4'],
  ])('let --max-cost accept %s %s %s', (cloud, region, type) => {
    const input = costInput({ region, machineTypes: [type] }, { cloud });
    expect(checkCostLimit(estimateCost(bundledPriceTables(), [input]), 100)).toEqual([]);
  });

  it('have the same hourly price per core within an instance family', () => {
    for (const { provider, machines } of bundledPriceTables().values()) {
      const families = Map.groupBy(
        machines,
        ({ region, machineType }) => `${provider} ${region} ${machineType.replace(/[.-]?[^.-]*$/, '')}`,
      );
      for (const [family, members] of families) {
        const perCore = members.map(({ onDemandUsdPerHour, vcpus, isShared }) => (isShared ? null : onDemandUsdPerHour / vcpus));
        const prices = perCore.filter((each) => each !== null);
        if (prices.length > 1) expect([family, Math.max(...prices) / Math.min(...prices) < 1.01]).toEqual([family, true]);
      }
    }
  });
});

describe('a price table', () => {
  it.each([
    ['no date', { asOf: 'lately' }],
    ['another currency', { currency: 'EUR' }],
    ['a negative price', { regions: [{ region: 'here', egressUsdPerGB: -1, addressUsdPerHour: 0 }] }],
    ['an unknown key', { discount: 1 }],
    ['two prices for one type', { machines: [table.machines[0], table.machines[0]] }],
    ['no content', null],
  ])('with %s is rejected', (_title, changes) => {
    expect(() => parsePriceTable(changes === null ? null : { ...table, ...changes })).toThrow();
  });
});

describe('an estimate', () => {
  it('bills instances by the second', () => {
    expect(firstLineOf(costInput())).toMatchObject({ machinesUsd: 1.8, addressesUsd: 0, egressUsd: 0, asOf: '2026-01-31' });
    expect(firstLineOf(costInput({}, { runS: 1 }))?.machinesUsd).toBeCloseTo((10 * 0.36 * 60) / 3600, 12);
  });

  it('bills addresses per started hour', () => {
    expect(firstLineOf(costInput({ address: 'ephemeral' }, { runS: 3601 }))?.addressesUsd).toBeCloseTo(0.2, 12);
  });

  it('bills egress: a thousand calls at 230 kbit/s for half an hour are 51.75 GB', () => {
    expect(firstLineOf(costInput({}, { endpoints: 1000 }))?.egressUsd).toBeCloseTo(5.175, 12);
    expect(firstLineOf(costInput({}, { endpoints: 1000, sendS: 900, egressBps: 115_000 }))?.egressUsd).toBeCloseTo(5.175 / 4, 12);
  });

  it('uses the most expensive fallback type and market', () => {
    expect(firstLineOf(costInput({ machineTypes: ['small', 'large'] }))).toMatchObject({ machineType: 'large', machinesUsd: 3.6 });
    expect(firstLineOf(costInput({ markets: ['spot'] }))?.machinesUsd).toBeCloseTo(0.5, 12);
    // The spot price can rise to the on-demand price.
    expect(firstLineOf(costInput({ markets: ['spot'] }))?.worstUsd).toBeCloseTo(1.8, 12);
    expect(firstLineOf(costInput({ markets: ['spot', 'on-demand'] }))?.machinesUsd).toBeCloseTo(1.8, 12);
  });

  it('notes that spot instances without a price are estimated at the on-demand price', () => {
    const { notes, lines } = estimateCost(tables, [costInput({ machineTypes: ['large'], markets: ['spot'] })]);
    expect(lines[0]?.machinesUsd).toBeCloseTo(3.6, 12);
    expect(notes.join()).toContain('nimbus spot instances');
  });

  it('sums the launch requests, and charges nothing for local instances', () => {
    const both = estimateCost(new Map([...tables, ...bundledPriceTables()]), [costInput(), costInput(), costInput({}, { cloud: 'local' })]);
    expect(both).toMatchObject({ totalUsd: 3.6, missing: [] });
  });

  it.each([
    ['vendor', costInput({}, { cloud: 'stratus' }), 'no price table for stratus'],
    ['type', costInput({ machineTypes: ['small', 'huge'] }), 'no price for nimbus here huge'],
    ['region', costInput({ region: 'there' }), 'no price for nimbus there small'],
  ])('reports a %s without a price', (_title, input, message) => {
    const estimate = estimateCost(tables, [costInput(), input]);
    expect(estimate.missing).toContain(message);
    expect(estimate).toMatchObject({ totalUsd: 1.8, expectedUsd: null, worstUsd: null, lines: [{ count: 10 }] });
    expect(checkCostLimit(estimate, 1000)).toMatchObject([
      { code: 'QUILT_PRICE_MISSING', message: message },
      ...estimate.missing.slice(1).map(() => ({})),
    ]);
  });

  it('is rejected above the limit and accepted up to it', () => {
    const estimate = estimateCost(tables, [costInput()]);
    expect(checkCostLimit(estimate, 1.8)).toEqual([]);
    expect(checkCostLimit(estimate, 1.79)).toMatchObject([{ code: 'QUILT_COST_OVER', hint: expect.stringContaining('--max-cost') }]);
    for (const limit of [0, -1, Number.NaN]) expect(checkCostLimit(estimate, limit)).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
  });

  it('includes a worst case in which every instance runs until its expiry, with the planned traffic', () => {
    const input = costInput({ address: 'ephemeral' }, { endpoints: 1000, lateS: 2400, lifetimeS: 7200 });
    expect(estimateCost(tables, [input])).toMatchObject({
      expectedUsd: 1.8 + 0.1 + 5.175,
      lateUsd: 2.4 + 0.1 + 5.175,
      worstUsd: 7.2 + 0.2 + 5.175,
    });
  });

  it('includes disks that have a price, and reports those that do not', () => {
    const [region] = parsed.regions;
    if (region === undefined) throw new Error('no region');
    const withDisks = { ...parsed, diskGB: 73, regions: [{ ...region, diskUsdPerGBMonth: 0.1 }] };
    expect(estimateCost(new Map([['nimbus', withDisks]]), [costInput()])).toMatchObject({ excluded: [], lines: [{ disksUsd: 0.05 }] });
    expect(estimateCost(tables, [costInput()])).toMatchObject({ excluded: ['disks of nimbus here'], lines: [{ disksUsd: 0 }] });
    const withoutPrice = estimateCost(new Map([['nimbus', { ...withDisks, regions: [region] }]]), [costInput()]);
    expect(withoutPrice).toMatchObject({ expectedUsd: 1.8, unpriced: ['disks of nimbus here'] });
    expect(checkCostLimit(withoutPrice, 1000)).toMatchObject([
      { code: 'QUILT_PRICE_MISSING', message: 'no price for disks of nimbus here' },
    ]);
  });

  it('includes the maximum CPU credit charge of burstable types, so that a limit holds', () => {
    const request = {
      region: 'eu-central-1',
      machineTypes: ['t3.medium'],
      count: 1,
      markets: ['on-demand'] as const,
      address: 'none' as const,
    };
    const input: CostInput = { cloud: 'aws', request, runS: 3600, endpoints: 0 };
    const aws = bundledPriceTables().get('aws');
    const listed = aws?.machines.find(({ region, machineType }) => region === request.region && machineType === 't3.medium');
    const { lines, notes } = estimateCost(bundledPriceTables(), [input]);
    expect(lines[0]?.machinesUsd).toBeCloseTo((listed?.onDemandUsdPerHour ?? Number.NaN) + 2 * 0.05, 6);
    expect(notes.join()).toContain('includes the maximum CPU credit charge for t3.medium: 0.10 USD');
    expect(instanceRate(bundledPriceTables(), input)?.usdPerHour).toBeGreaterThan((listed?.onDemandUsdPerHour ?? Number.NaN) + 0.1);
  });

  it('reports the age of its prices', () => {
    const noteOn = (day: string): string | undefined => estimateCost(tables, [costInput()], Date.parse(day)).notes[0];
    expect(noteOn('2026-02-10')).toBe('prices of nimbus here as of 2026-01-31');
    expect(noteOn('2026-03-15')).toBe('prices of nimbus here as of 2026-01-31, 1 month old');
    expect(noteOn('2027-12-24')).toBe('prices of nimbus here as of 2026-01-31, 22 months old');
  });
});

describe('a limit', () => {
  const late = costInput({}, { lateS: 3600 });

  it('must cover a run that starts as late as allowed', () => {
    const estimate = estimateCost(tables, [late]);
    expect(checkCostLimit(estimate, 3.6)).toEqual([]);
    expect(checkCostLimit(estimate, 3.5)).toMatchObject([{ code: 'QUILT_COST_OVER', hint: expect.stringContaining('--join-within') }]);
  });

  it('must cover spot instances at the on-demand price', () => {
    const spot = costInput({ markets: ['spot'] });
    expect(checkCostLimit(estimateCost(tables, [spot]), 1.7)).toMatchObject([
      { message: expect.stringContaining('spot instances cost the on-demand price') },
    ]);
    expect(lifetimeWithinBudgetS(tables, [spot], { usdMax: 1.8, lifetimeSMax: 7200 })).toBe(1800);
  });

  it('caps the instance lifetime, so that the worst case stays within it', () => {
    const lifetimeS = lifetimeWithinBudgetS(tables, [late], { usdMax: 4, lifetimeSMax: 7200 });
    expect(lifetimeS).toBe(4000);
    expect(estimateCost(tables, [{ ...late, lifetimeS }]).worstUsd).toBeLessThanOrEqual(4);
    expect(lifetimeWithinBudgetS(tables, [late], { usdMax: 100, lifetimeSMax: 7200 })).toBe(7200);
    expect(lifetimeWithinBudgetS(tables, [costInput({}, { endpoints: 1000 })], { usdMax: 5, lifetimeSMax: 7200 })).toBe(0);
  });
});

describe("a provider's public price list", () => {
  const machine = { region: 'here', vcpus: 2, memoryGiB: 4, networkGbitS: 3, onDemandUsdPerHour: 0.5 };
  const listed: PublicPrices = {
    asOf: '2026-06-01',
    egressUsdPerGB: 0.2,
    addressUsdPerHour: 0.02,
    machines: [
      { ...machine, machineType: 'small' },
      { ...machine, machineType: 'odd' },
    ],
  };

  it("replaces the region's prices, and its new types are never selected automatically", () => {
    const merged = withPublicPrices(parsed, 'here', listed);
    expect(merged.regions).toEqual([{ region: 'here', asOf: '2026-06-01', egressUsdPerGB: 0.2, addressUsdPerHour: 0.02 }]);
    expect(merged.machines).toEqual([
      { ...machine, machineType: 'odd', isNamedOnly: true },
      { ...machine, machineType: 'small', networkGbitS: 1 },
    ]);
    const newRegionMachines = withPublicPrices(merged, 'there', listed).machines.filter(({ region }) => region === 'there');
    expect(newRegionMachines.map(({ machineType, isNamedOnly }) => [machineType, isNamedOnly])).toEqual([
      ['odd', true],
      ['small', undefined],
    ]);
  });

  it('adds prices for a new region, but only together with traffic prices', () => {
    const withNewRegion = withPublicPrices(parsed, 'there', listed);
    expect(estimateCost(new Map([['nimbus', withNewRegion]]), [costInput({ region: 'there' })]).expectedUsd).toBeCloseTo(2.5, 12);
    const { egressUsdPerGB: _none, ...rest } = listed;
    const withoutEgress = withPublicPrices(parsed, 'there', rest);
    expect(estimateCost(new Map([['nimbus', withoutEgress]]), [costInput({ region: 'there' })]).missing).toEqual([
      'no price for traffic and addresses of nimbus there',
    ]);
  });

  it('that is older than the table changes nothing', () => {
    expect(withPublicPrices(parsed, 'here', { ...listed, asOf: '2025-06-01' })).toBe(parsed);
  });
});

// The form that selects where a run executes: local nodes, specific cloud instances, or the cheapest mix in given
// regions. The plan next to it shows the cost and any problems.

import { useEffect, useId, useState } from 'preact/hooks';
import { CONSOLE_NODES_MAX, PLACEMENTS_MAX } from '../../../limits.ts';
import type { CloudRow } from '../../../protocol.ts';
import { ErrorNotice } from '../components/components.tsx';
import { InputField, optionsOf, SelectField } from '../components/fields.tsx';
import { api } from '../state/api.ts';
import { displayText } from '../state/text.ts';
import { type InstancesFormValues, newPlacement, type PlacementRow, type RunLocation, sshPlacement } from './placements.ts';

const choices: ReadonlyArray<readonly [RunLocation, string]> = [
  ['here', 'This computer'],
  ['on', 'Clouds'],
  ['mix', 'Cheapest mix'],
];

/** The choice of listed hosts, which need no inventory, unlike the groups of the provider `ssh`. */
const SSH_HOSTS = 'ssh hosts';

interface InstancesFormProps {
  readonly instances: InstancesFormValues;
  readonly nodes: number;
  /** Takes an updater function, because two changes may occur before the next render. */
  readonly onInstances: (change: (current: InstancesFormValues) => InstancesFormValues) => void;
  readonly onNodes: (nodes: number) => void;
}

/** Fetches the providers only when they are first needed, because the server must load every provider's SDK. */
function useClouds(isNeeded: boolean): { clouds: readonly CloudRow[]; error: unknown } {
  const [found, setFound] = useState<{ clouds: readonly CloudRow[]; error: unknown }>({ clouds: [], error: null });
  useEffect(() => {
    if (!isNeeded || found.clouds.length > 0) return;
    api.clouds().then(
      (clouds) => setFound({ clouds, error: null }),
      (error: unknown) => setFound({ clouds: [], error }),
    );
  }, [isNeeded]);
  return found;
}

/** Returns a valid default row for a provider. */
function defaultPlacement(cloud: CloudRow | undefined): PlacementRow {
  const { region, machineTypes } = cloud?.regions[0] ?? { region: 'here', machineTypes: ['c1'] };
  const hasDefaults = cloud === undefined || cloud.name === 'local' || cloud.regions.length > 0;
  return { ...newPlacement(cloud?.name ?? 'local'), ...(hasDefaults ? { region, machineType: machineTypes[0] ?? '' } : {}) };
}

export function InstancesForm({ instances, nodes, onInstances, onNodes }: InstancesFormProps) {
  const { where } = instances;
  const { clouds, error } = useClouds(where !== 'here');
  const listKey = where === 'mix' ? 'mix' : 'on';
  const rows = instances[listKey];
  const setRows = (change: (current: readonly PlacementRow[]) => readonly PlacementRow[]): void =>
    onInstances((current) => ({ ...current, [listKey]: change(current[listKey]) }));
  const selectableClouds = clouds.filter(({ regions }) => where === 'on' || regions.length > 0);
  useEffect(() => {
    if (where !== 'here' && rows.length === 0 && selectableClouds.length > 0)
      setRows((current) => (current.length > 0 ? current : [defaultPlacement(selectableClouds[0])]));
  }, [where, selectableClouds.length]);
  const setNodes = (text: string): void => {
    const count = Number(text);
    if (Number.isInteger(count) && count >= 1 && count <= CONSOLE_NODES_MAX) onNodes(count);
  };
  return (
    <fieldset class="where">
      <legend>Where it runs</legend>
      <div class="segments">
        {choices.map(([id, name]) => (
          <button type="button" key={id} aria-pressed={where === id} onClick={() => onInstances((current) => ({ ...current, where: id }))}>
            {name}
          </button>
        ))}
      </div>
      {where === 'here' && (
        <InputField class="short" label="Nodes" type="number" min={1} max={CONSOLE_NODES_MAX} value={nodes} onValue={setNodes} />
      )}
      <ErrorNotice error={error} />
      {where !== 'here' && (
        <>
          {rows.map((row, index) => (
            <Row
              // Rows have no ID, so the index is the key.
              key={index}
              row={row}
              clouds={selectableClouds}
              isMix={where === 'mix'}
              onChange={(changed) => setRows((current) => current.map((old, position) => (position === index ? changed : old)))}
              onRemove={rows.length > 1 ? () => setRows((current) => current.filter((_, position) => position !== index)) : null}
            />
          ))}
          <div class="buttons">
            <button
              type="button"
              disabled={rows.length >= PLACEMENTS_MAX || selectableClouds.length === 0}
              onClick={() => setRows((current) => [...current, defaultPlacement(selectableClouds[0])])}
            >
              {where === 'mix' ? 'Add region' : 'Add instances'}
            </button>
          </div>
          <LaunchFields instances={instances} onInstances={onInstances} />
        </>
      )}
    </fieldset>
  );
}

interface RowProps {
  readonly row: PlacementRow;
  readonly clouds: readonly CloudRow[];
  readonly isMix: boolean;
  readonly onChange: (row: PlacementRow) => void;
  readonly onRemove: (() => void) | null;
}

function Row({ row, clouds, isMix, onChange, onRemove }: RowProps) {
  const id = useId();
  const cloud = clouds.find(({ name }) => name === row.cloud);
  const [regionName = ''] = row.region.split('/');
  const types =
    cloud?.regions.find(({ region }) => region === regionName)?.machineTypes ?? (row.cloud === 'local' ? ['c1', 'c2', 'c4'] : []);
  const regions = cloud?.regions.map(({ region }) => region) ?? [];
  const textField = (label: string, key: 'region' | 'hosts' | 'machineType', suggestions: readonly string[]) => (
    <InputField label={label} value={row[key] ?? ''} list={`${id}-${key}`} onValue={(value) => onChange({ ...row, [key]: value })}>
      <datalist id={`${id}-${key}`}>{optionsOf(suggestions, () => '')}</datalist>
    </InputField>
  );
  const hasInstances = !isMix && row.hosts === undefined;
  const placementOf = (choice: string): PlacementRow =>
    choice === SSH_HOSTS ? sshPlacement('') : defaultPlacement(clouds.find(({ name }) => name === choice));
  return (
    <div class={`placement ${hasInstances ? '' : 'mix'}`}>
      <SelectField
        label="Cloud"
        value={row.hosts === undefined ? row.cloud : SSH_HOSTS}
        onValue={(choice) => onChange({ ...placementOf(choice), count: row.count })}
      >
        {cloud === undefined && <option value={row.cloud}>{displayText(row.cloud)}</option>}
        {clouds.map(({ name, problem }) => (
          <option key={name} value={name}>
            {problem === null ? displayText(name) : `${displayText(name)} (not set up)`}
          </option>
        ))}
        {!isMix && <option value={SSH_HOSTS}>ssh, by host name</option>}
      </SelectField>
      {row.hosts === undefined ? textField('Region', 'region', regions) : textField('Hosts, separated by commas', 'hosts', [])}
      {hasInstances && textField('Instance type', 'machineType', types)}
      {hasInstances && (
        <InputField label="Instances" type="number" min={1} value={row.count} onValue={(count) => onChange({ ...row, count })} />
      )}
      {hasInstances && (
        <SelectField
          label="Market"
          value={row.market}
          disabled={cloud?.hasSpot !== true && row.market === ''}
          onValue={(market) => onChange({ ...row, market: market as PlacementRow['market'] })}
        >
          <option value="">on demand</option>
          <option value="spot">spot</option>
          <option value="spot+">spot, else on demand</option>
        </SelectField>
      )}
      <button
        type="button"
        class="remove"
        disabled={onRemove === null}
        aria-label={`Remove ${displayText(row.cloud)} ${displayText(row.hosts ?? row.region)}`}
        onClick={() => onRemove?.()}
      >
        ×
      </button>
    </div>
  );
}

function LaunchFields({ instances, onInstances }: Pick<InstancesFormProps, 'instances' | 'onInstances'>) {
  const { where, on, mix } = instances;
  const remoteRows = (where === 'mix' ? mix : on).filter(({ cloud }) => cloud !== 'local');
  const hostPlaceholder = remoteRows.every(({ cloud }) => cloud === 'ssh') ? 'automatic' : '203.0.113.7';
  const field = (key: 'host' | 'maxCostUsd' | 'spotSharePercent') => ({
    value: instances[key],
    onValue: (value: string) => onInstances((current) => ({ ...current, [key]: value })),
  });
  return (
    <div class="values-form">
      {remoteRows.length > 0 && <InputField label="Public address of this computer" placeholder={hostPlaceholder} {...field('host')} />}
      <InputField label="Cost limit, USD" type="number" min={0} step="any" placeholder="no limit" {...field('maxCostUsd')} />
      {where === 'mix' && <InputField label="Spot limit, % of cores" type="number" min={0} max={100} {...field('spotSharePercent')} />}
    </div>
  );
}

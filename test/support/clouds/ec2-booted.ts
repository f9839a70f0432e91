// A mock EC2 whose instances really boot: each is backed by a container that runs the user data of the launch request.
// Powering off terminates the instance, as with the `terminate` shutdown behavior, and terminating it kills the
// container. The mock's clock runs faster than real time, to skip the half minute that EC2 takes to remove an instance.

import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { BootLab, LabMachine } from '../../../tools/lab/boot/machines.ts';
import { type FakeEc2, KEY_ID, startFakeEc2 } from './ec2.ts';
import { type FakeInstance, MACHINE_TYPES, type Region } from './ec2-region.ts';
import { text } from './ec2-wire.ts';

export const BOOTED_REGION = 'us-east-1';
export const BOOTED_TYPE = Object.keys(MACHINE_TYPES)[1] as string;
const TICK_MS = 200;
const CLOCK_SPEEDUP = 4;

export interface BootedEc2 {
  readonly fake: FakeEc2;
  readonly account: Region;
  /** Environment variables for the `launch` command. */
  readonly environment: Readonly<Record<string, string>>;
  readonly machines: ReadonlyMap<string, LabMachine>;
  close(): Promise<void>;
}

export async function startBootedEc2(harness: BootLab): Promise<BootedEc2> {
  const fake = await startFakeEc2();
  fake.dateBy(wallNowMs);
  const account = fake.region(BOOTED_REGION);
  const machines = new Map<string, LabMachine>();
  account.host = {
    start(instance: FakeInstance) {
      const machine = harness.boot({ userData: Buffer.from(text(instance.request, 'UserData'), 'base64').toString() });
      machines.set(instance.id, machine);
      void machine.ended.then(() => account.end(instance));
    },
    end: ({ id }: FakeInstance) => void machines.get(id)?.kill(),
  };
  const ticker = setInterval(() => fake.advance(TICK_MS * CLOCK_SPEEDUP), TICK_MS);
  return {
    fake,
    account,
    machines,
    environment: {
      AWS_ENDPOINT_URL_EC2: fake.url,
      AWS_ACCESS_KEY_ID: KEY_ID,
      AWS_SECRET_ACCESS_KEY: 'not-a-secret',
      AWS_REGION: BOOTED_REGION,
      AWS_EC2_METADATA_DISABLED: 'true',
    },
    async close() {
      clearInterval(ticker);
      await fake.close();
    },
  };
}

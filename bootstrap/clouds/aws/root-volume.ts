// Sizes the root volume of instances. The image's size is kept unless the run's data needs more. A root volume defined
// in the launch template is never overridden, because a mapping in the request would replace its settings, such as
// encryption.

import type { CloudError, CloudLaunchRequest, CloudResult } from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import type { BlockDevice } from './api-types.ts';
import type { CallEc2 } from './calls.ts';
import { requestError } from './errors.ts';
import { type AwsLaunchSettings, fetchTemplateData } from './launch-settings.ts';

interface RootDevice {
  readonly name: string;
  readonly sizeGB: number;
}

/** The root device of Debian's images. */
const DEFAULT_ROOT: RootDevice = { name: '/dev/xvda', sizeGB: 8 };

/** With --ignore-checks, the volume keeps its size. */
function refuseOrKeep(request: CloudLaunchRequest, prediction: CloudError, printNote: PrintNote): CloudResult<null> {
  const [error] = refuseUnlessIgnored(request, [prediction], printNote);
  return error === undefined ? { ok: true, value: null } : { ok: false, error };
}

/** The mapping to send with RunInstances, or null if none is needed. */
export async function rootVolumeFor(
  call: CallEc2,
  request: CloudLaunchRequest,
  settings: AwsLaunchSettings,
  printNote: PrintNote,
): Promise<CloudResult<BlockDevice | null>> {
  const neededGB = bootDiskGB(request.dataGB, 0);
  if (neededGB <= DEFAULT_ROOT.sizeGB) return { ok: true, value: null };
  const root = await rootDeviceOf(call, request.image);
  if (!root.ok) return root;
  if (root.value === null) {
    const message = `this run needs a root volume of ${neededGB} GB, but the root device of image ${request.image} is unknown`;
    return refuseOrKeep(request, requestError(message, 'specify the image by its ID: --image ami-...'), printNote);
  }
  const { name, sizeGB: imageGB } = root.value;
  const template = settings.LaunchTemplate === undefined ? null : await fetchTemplateData(call, settings.LaunchTemplate);
  if (template?.ok === false) return template;
  const templateRoot = template?.value.BlockDeviceMappings?.find(({ DeviceName }) => DeviceName === name);
  const sizeGB = templateRoot?.Ebs?.VolumeSize ?? imageGB;
  if (sizeGB >= neededGB) return { ok: true, value: null };
  if (templateRoot !== undefined) {
    const tooSmall = requestError(
      `the launch template of QUILT_AWS_LAUNCH_TEMPLATE has a root volume of ${sizeGB} GB, but this run needs ${neededGB} GB`,
      'create a template version with a larger root volume, and set QUILT_AWS_LAUNCH_TEMPLATE=NAME:VERSION',
    );
    return refuseOrKeep(request, tooSmall, printNote);
  }
  return { ok: true, value: { DeviceName: name, Ebs: { VolumeSize: neededGB, VolumeType: 'gp3', DeleteOnTermination: true } } };
}

async function rootDeviceOf(call: CallEc2, image: string | null): Promise<CloudResult<RootDevice | null>> {
  if (image === null) return { ok: true, value: DEFAULT_ROOT };
  const found = image.startsWith('ami-') ? await call('DescribeImages', { ImageIds: [image] }) : null;
  if (found?.ok === false) return found;
  const { RootDeviceName: name, BlockDeviceMappings = [] } = found?.value.Images?.[0] ?? {};
  if (name === undefined) return { ok: true, value: null };
  return { ok: true, value: { name, sizeGB: BlockDeviceMappings.find(({ DeviceName }) => DeviceName === name)?.Ebs?.VolumeSize ?? 0 } };
}

// The checks of a launch request that need no API call. Each provider lists its own, and GCE and OpenStack share some.

import type { CloudError, CloudLaunchRequest } from './cloud.ts';

export type RequestRule = readonly [isBroken: boolean, message: string, hint: string];

export const errorsOfRules = (rules: readonly RequestRule[], toError: (message: string, hint: string) => CloudError): CloudError[] =>
  rules.filter(([isBroken]) => isBroken).map(([, message, hint]) => toError(message, hint));

const INSTANCES_MAX = 1000;

/** `service` is the name of the API that limits the user data. */
export function commonRequestRules(request: CloudLaunchRequest, service: string, userDataBytesMax: number): RequestRule[] {
  const { runId, orderId, count, userData, meshPort } = request;
  const sizeBytes = Buffer.byteLength(userData);
  const isWithin = (value: number, min: number, max: number): boolean => Number.isInteger(value) && value >= min && value <= max;
  const sizeHint = `${service} allows ${userDataBytesMax}: use fewer labels, seeds or bundle URLs`;
  return [
    [!/^[a-z0-9]{1,40}$/.test(runId), `'${runId}' is not a valid run ID`, 'use at most 40 lowercase letters and digits'],
    [!/^[a-z0-9-]{1,20}$/.test(orderId), `'${orderId}' is not a valid request ID`, 'use at most 20 lowercase letters, digits and -'],
    [!isWithin(count, 1, INSTANCES_MAX), `cannot launch ${count} instances`, `use a count from 1 to ${INSTANCES_MAX} per request`],
    [sizeBytes > userDataBytesMax, `the user data is too large: ${sizeBytes} bytes`, sizeHint],
    [!isWithin(meshPort, 0, 65_535), `invalid mesh port ${meshPort}`, 'use 1 to 65535, or 0 for none'],
  ];
}

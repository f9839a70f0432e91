// The addresses of the lab. They exist only in its network namespace, which has no route out.

/** The end of the tap device at which the operator, the registry and the control plane run. */
export const OPERATOR = '10.77.0.1';
export const GUEST = '10.77.0.2';
export const POD_NETWORK = '10.77.1.0/24';
export const REGISTRY_PORT = 5000;
export const REGISTRY = `${OPERATOR}:${REGISTRY_PORT}`;

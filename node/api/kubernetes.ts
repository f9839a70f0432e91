// The interface of a Kubernetes API client, which node/adapters/kubernetes-client.ts implements and its users get injected.

import type { Duplex } from 'node:stream';

/** A failure as Kubernetes reports it. Without a response, `code` is 0 and `reason` is 'Unreachable' or 'Unauthorized'. */
export interface KubernetesStatus {
  readonly code: number;
  readonly reason: string;
  readonly message: string;
}

export type KubernetesResponse<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly status: KubernetesStatus };

export interface KubernetesClient {
  /** The name of the kubeconfig context, or null for the service account of this pod. */
  readonly context: string | null;
  /** The default namespace of the context or service account. */
  readonly namespace: string;
  readonly server: string;
  /** Makes one attempt and never rejects. PATCH sends a JSON merge patch. A response that is not JSON is returned as text. */
  request<T>(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: unknown): Promise<KubernetesResponse<T>>;
  /** Opens a TCP connection to a port of a pod. If the pod refuses it, the stream is destroyed with the kubelet's message. */
  portForward(namespace: string, pod: string, port: number): Promise<KubernetesResponse<Duplex>>;
}

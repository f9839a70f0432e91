// The keys with which `scout.yaml` selects containers and pods. Names and labels are compared exactly.

import * as z from 'zod';

const valueSchema = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const labelsSchema = (key: z.ZodString, value: z.ZodType<string>) =>
  z.record(key, value).refine((labels) => Object.keys(labels).length > 0, 'expected at least one label, such as { app: web }');

const hasNameOrLabels = ({ name, labels }: { name?: unknown; labels?: unknown }): boolean =>
  (name === undefined) !== (labels === undefined);
const NAME_OR_LABELS = 'needs exactly one of name and labels';

const containerName = z.string().regex(/^[a-z\d][\w.-]*$/i, 'expected the name of a container, without wildcards');
const containerFields = z
  .strictObject({
    name: containerName.optional().describe('The exact name of the container.'),
    labels: labelsSchema(z.string().min(1), valueSchema).optional().describe('Labels that a container must all have.'),
  })
  .refine(hasNameOrLabels, NAME_OR_LABELS);
export type ContainerSelector = z.output<typeof containerFields>;
export const containerSelectorSchema = z.union([containerName.transform((name): ContainerSelector => ({ name })), containerFields]);

// These become part of a URL and of a label selector, in which other characters are operators.
const objectName = z
  .string()
  .regex(/^[a-z\d]([a-z\d.-]*[a-z\d])?$/, 'expected a Kubernetes name: lowercase letters, digits, dots and dashes');
const labelKey = z.string().regex(/^\w[\w./-]*$/, 'expected the key of a Kubernetes label');
const labelValue = valueSchema.pipe(z.string().regex(/^[\w.-]*$/, 'expected the value of a Kubernetes label'));
const podFields = z
  .strictObject({
    namespace: objectName.optional().describe('Namespace of the pods. The default is that of the context.'),
    name: objectName.optional().describe('The exact name of the pod.'),
    labels: labelsSchema(labelKey, labelValue).optional().describe('Labels that a pod must all have.'),
    container: objectName
      .optional()
      .describe('Narrows the processes to one container of each pod. An init container counts only if it is a sidecar or is named here.'),
  })
  .refine(hasNameOrLabels, NAME_OR_LABELS);
export type PodSelector = z.output<typeof podFields>;
export const podSelectorSchema = z.union([objectName.transform((name): PodSelector => ({ name })), podFields]);

export const labelSelectorOf = (labels: Readonly<Record<string, string>> = {}): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

export const selectorText = ({ name, labels }: ContainerSelector): string =>
  name === undefined ? `the labels ${labelSelectorOf(labels)}` : `the name ${name}`;

// Labeled form fields that report their value as a text.

import type { ComponentChildren } from 'preact';
import { displayText } from '../state/text.ts';

interface FieldProps {
  readonly label: ComponentChildren;
  /** The CSS class of the label, which contains the field. */
  readonly class?: string | undefined;
  readonly value: string | number;
  readonly onValue: (value: string) => void;
  readonly children?: ComponentChildren;
}

interface InputProps extends FieldProps, Partial<Pick<HTMLInputElement, 'inputMode' | 'step'>> {
  readonly type?: 'text' | 'number' | 'password' | 'search';
  readonly placeholder?: string | undefined;
  readonly min?: number;
  readonly max?: number;
  readonly list?: string;
  readonly 'aria-invalid'?: boolean;
  readonly onBlur?: (event: { currentTarget: HTMLInputElement }) => void;
}

/** `children` follow the input. */
export function InputField({ label, class: labelClass, onValue, children, ...input }: InputProps) {
  const attributes: object = { type: 'text', autocomplete: 'off', spellcheck: false, ...input };
  return (
    <label class={labelClass}>
      <span>{label}</span>
      <input {...attributes} onInput={(event) => onValue(event.currentTarget.value)} />
      {children}
    </label>
  );
}

/** `children` are the options. */
export function SelectField({
  label,
  class: labelClass,
  onValue,
  children,
  ...select
}: FieldProps & { name?: string; disabled?: boolean }) {
  return (
    <label class={labelClass}>
      <span>{label}</span>
      <select {...select} onChange={(event) => onValue(event.currentTarget.value)}>
        {children}
      </select>
    </label>
  );
}

export const optionsOf = (names: readonly string[], textOf: (name: string) => string = displayText) =>
  names.map((name) => (
    <option key={name} value={name}>
      {textOf(name)}
    </option>
  ));

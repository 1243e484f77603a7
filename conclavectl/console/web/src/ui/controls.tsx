import type { ComponentChildren, InputHTMLAttributes } from "preact";
import { useId, useLayoutEffect, useState } from "preact/hooks";

interface ButtonProps {
  kind?: "primary" | "danger" | "small";
  /** The accessible name, if the visible text needs its context. */
  label?: string;
  disabled?: boolean;
  /** Without it, the button submits its form. */
  onClick?: () => void;
  children: ComponentChildren;
}

/** Uses aria-disabled, because a button with the `disabled` attribute loses the keyboard focus. */
export function Button({ kind, label, disabled, onClick, children }: ButtonProps) {
  return (
    <button
      type={onClick ? "button" : "submit"}
      class={`button ${kind ?? ""}`}
      aria-label={label}
      aria-disabled={disabled || undefined}
      onClick={(event) => (disabled ? event.preventDefault() : onClick?.())}
    >
      {children}
    </button>
  );
}

export function Form(props: { class?: string; onSubmit: () => void; children: ComponentChildren }) {
  const submit = (event: Event) => {
    event.preventDefault();
    props.onSubmit();
  };
  return (
    <form class={props.class} onSubmit={submit}>
      {props.children}
    </form>
  );
}

type FieldProps = {
  label: string;
  hint?: string;
  value: string;
  type?: "text" | "password" | "number";
  onValue: (value: string) => void;
} & Pick<InputHTMLAttributes, "required" | "autofocus" | "autocomplete" | "placeholder" | "min" | "max" | "step">;

export function Field({ label, hint, onValue, type = "text", ...input }: FieldProps) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        id={id}
        type={type as "text"}
        autocomplete="off"
        spellcheck={false}
        aria-describedby={hint && `${id}-hint`}
        onInput={(event) => onValue(event.currentTarget.value)}
        {...input}
      />
      {hint && (
        <span id={`${id}-hint`} class="hint">
          {hint}
        </span>
      )}
    </div>
  );
}

export function Checkbox(props: { label: string; checked: boolean; onValue: (checked: boolean) => void }) {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={props.checked} onChange={(event) => props.onValue(event.currentTarget.checked)} />
      {props.label}
    </label>
  );
}

export function SearchInput(props: { label: string; value: string; onValue: (value: string) => void }) {
  return (
    <input
      type="search"
      class="search"
      aria-label={props.label}
      placeholder={props.label}
      spellcheck={false}
      value={props.value}
      onInput={(event) => props.onValue(event.currentTarget.value)}
    />
  );
}

interface OpenFormProps {
  label: string;
  button: string;
  initial?: string;
  allowEmpty?: boolean;
  onOpen: (value: string) => void;
}

/** Opens something by name, which also works for a user who may not list the names. */
export function OpenForm({ label, button, initial = "", allowEmpty, onOpen }: OpenFormProps) {
  const [value, setValue] = useState(initial);
  useLayoutEffect(() => setValue(initial), [initial]);
  return (
    <Form class="open-form" onSubmit={() => onOpen(value)}>
      <SearchInput label={label} value={value} onValue={setValue} />
      <Button disabled={!allowEmpty && value === ""}>{button}</Button>
    </Form>
  );
}

export function Choice<T extends string>(props: {
  label: string;
  options: T[];
  value: T | undefined;
  onValue: (value: T) => void;
}) {
  return (
    <fieldset class="choice" aria-label={props.label}>
      {props.options.map((option) => (
        <button key={option} type="button" aria-pressed={option === props.value} onClick={() => props.onValue(option)}>
          {option}
        </button>
      ))}
    </fieldset>
  );
}

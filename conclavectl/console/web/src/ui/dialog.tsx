import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { useAction } from "../api/use_action";
import { Button, Form } from "./controls";
import { Failure } from "./status";

interface DialogProps {
  title: ComponentChildren;
  confirm: string;
  danger?: boolean;
  wide?: boolean;
  disabled?: boolean;
  /** The dialog closes if this succeeds, and otherwise shows the error. */
  onConfirm: () => unknown;
  onClose: () => void;
  children: ComponentChildren;
}

/** A modal form, open while it is mounted. Callers pass it a copy of what it acts on, which polling does not change. */
export function Dialog({ title, confirm, danger, wide, disabled, onConfirm, onClose, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  const action = useAction();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close(); // Returns the focus to the control that opened it.
  }, []);
  const submit = async () => {
    if (!disabled && (await action.run(async () => onConfirm()))) onClose();
  };
  // Escape takes effect in `cancel`, because `close` can arrive after further input or a response.
  // Closing during a request would hide its outcome.
  const cancel = (event: Event) => (action.busy ? event.preventDefault() : onClose());
  // Browsers do not always let a page refuse Escape.
  const reopen = () => element.current?.showModal();
  return (
    <dialog ref={element} class={wide ? "wide" : undefined} aria-labelledby={id} onCancel={cancel} onClose={reopen}>
      <Form onSubmit={submit}>
        <h2 id={id}>{title}</h2>
        <div class="dialog-body stack">{children}</div>
        <Failure error={action.error} />
        <footer class="actions">
          <Button disabled={action.busy} onClick={onClose}>
            Cancel
          </Button>
          <Button kind={danger ? "danger" : "primary"} disabled={disabled || action.busy}>
            {confirm}
          </Button>
        </footer>
      </Form>
    </dialog>
  );
}

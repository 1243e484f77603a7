import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { ConfigBase } from "../../api/types";
import { links, navigate } from "../../state/location";
import { Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { Failure, Notice } from "../../ui/status";
import { Tags } from "../../ui/text";
import { toast } from "../../ui/toast";
import { Warnings } from "./problems";
import { Overwrites } from "./release_parts";
import { useCheck } from "./use_check";

export type Rollback = ConfigBase & { number: number };

export function RollbackDialog({ rollback, onClose }: { rollback: Rollback; onClose: () => void }) {
  const { prefix, number } = rollback;
  const { result, error, pending } = useCheck("/api/config/rollback/check", rollback);
  const [message, setMessage] = useState(`Roll back to release ${number}`);
  const rollBack = async () => {
    const release = await write("/api/config/rollback", { ...rollback, message });
    toast(`Published release ${release.number} with the values of release ${number}`);
    navigate(links.config(prefix, "history"));
  };
  return (
    <Dialog
      title={`Roll back to release ${number}?`}
      confirm="Roll back"
      wide
      disabled={!result}
      onConfirm={rollBack}
      onClose={onClose}
    >
      <p>A new release with the values of release {number} goes to every instance.</p>
      <Failure error={error} />
      {pending && <p class="muted">Checking…</p>}
      {result && (
        <>
          <Warnings warnings={result.warnings} />
          <Overwrites names={result.overwritten} />
          {result.left_alone.length > 0 && (
            <Notice tone="info" title="These keys are left alone, because they may belong to a nested prefix">
              <Tags values={result.left_alone} />
            </Notice>
          )}
          <Changes changes={result.changes} ifNone="The live keys do not change." />
        </>
      )}
      <Field label="Message" required value={message} onValue={setMessage} />
    </Dialog>
  );
}

import { useMemo, useState } from "preact/hooks";
import { write } from "../../api/client";
import type { ConfigBase } from "../../api/types";
import { links, navigate } from "../../state/location";
import { Checkbox, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { Failure } from "../../ui/status";
import { toast } from "../../ui/toast";
import { Warnings } from "./problems";
import { Overwrites } from "./release_parts";
import { useCheck } from "./use_check";

export type Rollback = ConfigBase & { number: number };

export function RollbackDialog({ rollback, onClose }: { rollback: Rollback; onClose: () => void }) {
  const { prefix, number } = rollback;
  const [force, setForce] = useState(false);
  const request = useMemo(() => ({ ...rollback, force }), [rollback, force]);
  const { result, error, pending } = useCheck("/api/config/rollback/check", request);
  const [message, setMessage] = useState(`Roll back to release ${number}`);
  const rollBack = async () => {
    const release = await write("/api/config/rollback", { ...request, message });
    toast(
      release.created
        ? `Published release ${release.number} with the values of release ${number}`
        : `The values of release ${number} are already live`,
    );
    navigate(links.config(prefix, "history"));
  };
  return (
    <Dialog
      title={`Roll back to release ${number}?`}
      confirm="Roll back"
      wide
      disabled={!result?.created || pending}
      onConfirm={rollBack}
      onClose={onClose}
    >
      {result?.created === false ? (
        <p>The values of release {number} are already live.</p>
      ) : (
        <p>A new release with the values of release {number} goes to every instance.</p>
      )}
      <Failure error={error} />
      {(force || error?.message.includes("nested prefix")) && (
        <Checkbox label="Change the keys even if they belong to a nested prefix" checked={force} onValue={setForce} />
      )}
      {pending && <p class="muted">Checking…</p>}
      {result && (
        <>
          <Warnings warnings={result.warnings} />
          <Overwrites names={result.overwritten} />
          <Changes changes={result.changes} ifNone="The live keys do not change." />
        </>
      )}
      <Field label="Message" required value={message} onValue={setMessage} />
    </Dialog>
  );
}

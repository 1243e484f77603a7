import { write } from "../../api/client";
import type { ConfigStatus } from "../../api/types";
import { plural } from "../../text/format";
import { Dialog } from "../../ui/dialog";
import { Notice } from "../../ui/status";
import { toast } from "../../ui/toast";

export interface CanaryDecision {
  verb: "promote" | "abort";
  number: number;
  adoption: ConfigStatus["canary_adoption"];
}

export function CanaryDialog({
  prefix,
  verb,
  number,
  adoption,
  onClose,
}: CanaryDecision & { prefix: string; onClose: () => void }) {
  const promote = verb === "promote";
  const label = promote ? "Promote" : "Abort";
  const confirm = async () => {
    await write(`/api/config/${verb}`, { prefix, number });
    toast(`${promote ? "Promoted" : "Aborted"} release ${number}`);
  };
  return (
    <Dialog
      title={`${label} release ${number}?`}
      confirm={label}
      danger={!promote || adoption.rejected > 0}
      onConfirm={confirm}
      onClose={onClose}
    >
      <p>
        {promote
          ? "Its values are written to the live keys, and every instance receives them."
          : "The selected instances return to the live values. The release stays in the history as aborted."}
      </p>
      {promote && adoption.rejected > 0 && (
        <Notice tone="bad" title={`${plural(adoption.rejected, "instance")} rejected this release`} />
      )}
      {promote && adoption.applied === 0 && <Notice tone="warning" title="No instance has applied this release" />}
    </Dialog>
  );
}

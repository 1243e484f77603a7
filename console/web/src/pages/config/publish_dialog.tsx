import { useState } from "preact/hooks";
import { asApiError, write } from "../../api/client";
import type { CanarySelector } from "../../api/types";
import type { ConfigDraft } from "../../state/drafts";
import { visible } from "../../text/visible";
import { Checkbox, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { Failure } from "../../ui/status";
import { toast } from "../../ui/toast";
import { requestOf } from "./draft";
import { Problems } from "./problems";
import { useCheck } from "./use_check";

function selectorOf(percent: string, labels: string): CanarySelector {
  const entries = new Map<string, string>();
  for (const pair of labels.split(",").filter((part) => part.trim())) {
    const [, name, value = ""] = pair.trim().match(/^([^=]+?)\s*=\s*(.*)$/) ?? [];
    if (!name) throw new Error(`The label "${pair.trim()}" must have the form NAME=VALUE.`);
    if (entries.has(name)) throw new Error(`The label "${name}" is given twice.`);
    entries.set(name, value);
  }
  if (!percent && entries.size === 0) throw new Error("A canary needs a percentage, labels or both.");
  return { percent: percent ? Number(percent) : null, labels: Object.fromEntries(entries) };
}

interface PublishDialogProps {
  prefix: string;
  draft: ConfigDraft;
  onMessage: (message: string) => void;
  onPublished: () => void;
  onConflict: () => void;
  onClose: () => void;
}

export function PublishDialog({ prefix, draft, onMessage, onPublished, onConflict, onClose }: PublishDialogProps) {
  const { result, error } = useCheck(prefix, draft, 0);
  const [message, setMessage] = useState(draft.message);
  const [canary, setCanary] = useState(false);
  const [percent, setPercent] = useState("");
  const [labels, setLabels] = useState("");

  const publish = async () => {
    const request = { ...requestOf(prefix, draft), message, canary: canary ? selectorOf(percent, labels) : null };
    try {
      const { number } = await write("/api/config/publish", request);
      toast(canary ? `Started a canary of release ${number}` : `Published release ${number}`);
      onPublished();
    } catch (thrown) {
      if (asApiError(thrown).status === 409) onConflict();
      throw thrown;
    }
  };
  const changeMessage = (text: string) => {
    setMessage(text);
    onMessage(text);
  };
  return (
    <Dialog
      title={`Publish ${visible(prefix)}`}
      confirm={canary ? "Start canary" : "Publish"}
      wide
      disabled={!result || result.problems.length > 0}
      onConfirm={publish}
      onClose={onClose}
    >
      <Failure error={error} />
      {!result && !error && <p class="muted">Checking…</p>}
      {result && <Problems problems={result.problems} />}
      {result && (
        <Changes changes={result.changes} ifNone="The live keys do not change. They are recorded as a release." />
      )}
      <Field label="Message" placeholder="What changes, and why" required value={message} onValue={changeMessage} />
      <Checkbox label="Send to some instances first (canary)" checked={canary} onValue={setCanary} />
      {canary && (
        <div class="field-row">
          <Field
            label="Percentage"
            hint="Among few instances, it may select none. Empty: all that have the labels."
            type="number"
            min={1}
            max={100}
            value={percent}
            onValue={setPercent}
          />
          <Field
            label="Labels"
            hint="NAME=VALUE pairs, separated by commas. Optional."
            placeholder="zone=eu-1"
            value={labels}
            onValue={setLabels}
          />
        </div>
      )}
    </Dialog>
  );
}
